import EventModel

/// Names the data key of a ciphertext.
struct DataKeyID: Hashable {
    /// Zero for data that belongs to no account.
    var account: UInt64
    /// With ``storedFlag``, a row of the ``KeyRing``. Otherwise the key is derived from the account key and this number.
    var number: UInt64

    static let storedFlag: UInt64 = 1 << 63
    static let node: DataKeyID = DataKeyID(account: 0, number: 0)
    static let history: DataKeyID = DataKeyID(account: 0, number: 1)

    var isStored: Bool { number & Self.storedFlag != 0 }
}

extension DataKeyID {
    /// The key of a resource without a customer key. A collision of the FNV-1a hash only lets two resources of one account share it.
    init(derivedFor resource: KeyedResource) {
        let name = "\(resource.kind.rawValue)/\(resource.region)/\(resource.name)"
        let hash = name.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        self.init(account: resource.account.number, number: hash & ~Self.storedFlag)
    }

    /// The key of a configuration row: that of the account in `KIND/REGION/ACCOUNT/…`, or else that of the node.
    init(row key: String) {
        let parts = key.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 3, omittingEmptySubsequences: false)
        self.init(account: parts.count > 2 ? AccountID(Substring(parts[2]))?.number ?? 0 : 0, number: 0)
    }
}

/// Why a value cannot be encrypted or decrypted.
enum CipherFailure: Error {
    /// Its customer key was deleted.
    case erased
    /// The data key is unknown or cannot be unwrapped, or the library failed.
    case noKey
    /// It was altered, or belongs elsewhere.
    case notAuthentic
}
