import EventModel
import SansIO

/// The legacy keys of a cell: those whose ids encode no account.
///
/// Layout: the version, then for each key the fingerprint of its id and its account, in 8 bytes each. An entry only says whom to
/// challenge, so fingerprints need not resist collisions. On request, further entries with the fingerprint 0 name the accounts that
/// the cell knows to exist.
package struct KeyList: Sendable {
    struct Entry {
        let fingerprint: UInt64
        let account: AccountID

        var isKey: Bool { fingerprint != 0 }
    }

    static let entryBytes: Int = 16
    static let maximumAccounts: Int = 131_072
    /// Follows the version in a request that wants the accounts too.
    static let accountsFlag: UInt8 = 1

    /// Changes with the entries.
    package let version: UInt64
    let encoded: [UInt8]

    /// Lists the legacy keys among `keys`.
    package init(_ keys: [(id: String, account: AccountID)] = []) {
        var entries: [UInt8] = []
        for key in keys where AccessKeyID.account(of: key.id) == nil {
            entries.appendInteger(Self.fingerprint(key.id.utf8))
            entries.appendInteger(key.account.number)
        }
        self.init(entries: entries)
    }

    /// Adds accounts to a list of keys.
    package init(_ keys: KeyList, accounts: [AccountID]) {
        var entries: [UInt8] = Array(keys.encoded.dropFirst(8))
        for account in accounts.prefix(Self.maximumAccounts) {
            entries.appendInteger(UInt64(0))
            entries.appendInteger(account.number)
        }
        self.init(entries: entries)
    }

    private init(entries: [UInt8]) {
        version = Self.fingerprint(entries)
        var bytes: [UInt8] = []
        bytes.appendInteger(version)
        encoded = bytes + entries
    }

    init?(decoding bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let version = reader.integer(UInt64.self), reader.remaining % Self.entryBytes == 0 else { return nil }
        (self.version, encoded) = (version, bytes)
    }

    var count: Int { encoded.count / Self.entryBytes }

    /// Nil for an entry whose account is invalid.
    subscript(index: Int) -> Entry? {
        var reader = ByteReader(encoded, (8 + index * Self.entryBytes)..<encoded.count)
        guard let fingerprint = reader.integer(UInt64.self), let account = reader.account() else { return nil }
        return Entry(fingerprint: fingerprint, account: account)
    }

    /// FNV-1a.
    static func fingerprint(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }
}
