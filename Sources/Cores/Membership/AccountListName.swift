import EventModel
import SansIO

/// Identifies a list of accounts by its content: the number of accounts and their digest. Nodes of one cell therefore
/// name the same list, and any node that has it can provide it.
public struct AccountListName: Hashable, Sendable {
    /// The kind of the claim extension that contains the name.
    static let extensionKind: UInt8 = 1
    /// The size of a name in messages: the number, then the digest.
    static let bytes = 20
    /// The size of an account in messages.
    static let accountBytes = 5
    /// The prefix of the digested bytes, which separates a list from every other signed or digested text.
    private static let tag: [UInt8] = [0xC5, 1]

    /// The number of accounts.
    public var count: UInt32
    /// The digest of the prefix and the encoded accounts.
    public var digest: Digest128

    /// Creates a name.
    public init(count: UInt32, digest: Digest128) {
        self.count = count
        self.digest = digest
    }

    /// The name of an encoded list.
    init(of bytes: ArraySlice<UInt8>, _ crypto: any MembershipCrypto) {
        count = UInt32(truncatingIfNeeded: bytes.count / Self.accountBytes)
        digest = crypto.digest((Self.tag + bytes)[...])
    }

    /// Encodes a list.
    static func encode(_ accounts: [AccountID]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(accounts.count * accountBytes)
        for account in accounts { bytes.append(account) }
        return bytes
    }

    /// Decodes a list; nil unless it contains accounts in order, each once.
    static func decode(_ bytes: [UInt8], _ range: Range<Int>) -> [AccountID]? {
        var reader = ByteReader(bytes, range)
        var accounts: [AccountID] = []
        accounts.reserveCapacity(range.count / accountBytes)
        while reader.remaining > 0 {
            guard let account = reader.account() else { return nil }
            if let last = accounts.last, last >= account { return nil }
            accounts.append(account)
        }
        return accounts
    }
}

extension [UInt8] {
    mutating func append(_ name: AccountListName) {
        appendInteger(name.count)
        append(name.digest)
    }

    mutating func append(_ account: AccountID) {
        append(UInt8(truncatingIfNeeded: account.number >> 32))
        appendInteger(UInt32(truncatingIfNeeded: account.number))
    }
}

extension ByteReader {
    mutating func accountListName() -> AccountListName? {
        guard let count = integer(UInt32.self), let digest = digest() else { return nil }
        return AccountListName(count: count, digest: digest)
    }

    mutating func account() -> AccountID? {
        guard let high = byte(), let low = integer(UInt32.self) else { return nil }
        return AccountID(number: UInt64(high) << 32 | UInt64(low))
    }
}
