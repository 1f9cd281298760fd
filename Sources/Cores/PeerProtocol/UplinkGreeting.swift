import EventModel
import SansIO

/// The first message of a node that opens an uplink: the accounts that it hosts, and what gossip must announce about
/// it. The other side accepts the accounts that the node's certificate covers.
public struct UplinkGreeting: Sendable, Equatable {
    /// The accounts, in order.
    public var accounts: [AccountID]
    /// What gossip must announce about the node; nil if the node takes part in gossip itself, or if its release does
    /// not support this.
    public var presence: EdgePresence?

    /// The maximum number of accounts in one greeting.
    public static let maximumAccounts = 10_000

    /// Creates a greeting. If there are too many accounts, it contains the first ones.
    public init(accounts: [AccountID], presence: EdgePresence? = nil) {
        self.accounts = Array(accounts.sorted().prefix(Self.maximumAccounts))
        self.presence = presence
    }

    /// The bytes of the greeting: version 1, the number of accounts (4 bytes), and the number of each account (8
    /// bytes). If there is a presence, the lengths (2 bytes) and bytes of its claim and its chain follow.
    public var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.appendInteger(UInt32(accounts.count))
        for account in accounts { bytes.appendInteger(account.number) }
        guard let presence, presence.isWithinBounds else { return bytes }
        for part in [presence.claim, presence.chain] {
            bytes.appendInteger(UInt16(part.count))
            bytes.append(contentsOf: part)
        }
        return bytes
    }

    /// Decodes a greeting; unknown parts at its end are skipped.
    ///
    /// - Throws: ``FrameError`` if the bytes are not a greeting.
    public init(decoding bytes: [UInt8]) throws(FrameError) {
        var reader = FrameReader(bytes)
        let version = try reader.byte()
        guard version >= 1 else { throw FrameError(.unsupportedVersion, "a greeting of version 0") }
        let count = Int(try reader.integer(UInt32.self))
        guard count <= Self.maximumAccounts else { throw FrameError(.tooLarge, "\(count) accounts in a greeting") }
        var accounts: [AccountID] = []
        for _ in 0..<count {
            guard let account = AccountID(number: try reader.integer(UInt64.self)) else {
                throw FrameError(.malformed, "a greeting contains an invalid account")
            }
            accounts.append(account)
        }
        self.init(accounts: accounts)
        guard reader.position < bytes.count else { return }
        let claim = try Self.part(&reader, bytes, atMost: EdgePresence.maximumClaimBytes)
        let chain = try Self.part(&reader, bytes, atMost: EdgePresence.maximumChainBytes)
        presence = EdgePresence(claim: claim, chain: chain)
    }

    private static func part(
        _ reader: inout FrameReader,
        _ bytes: [UInt8],
        atMost limit: Int
    ) throws(FrameError) -> [UInt8] {
        let count = Int(try reader.integer(UInt16.self))
        guard count <= limit else { throw FrameError(.tooLarge, "a presence of \(count) bytes in a greeting") }
        return Array(bytes[try reader.skip(count)])
    }
}

/// What an edge wants gossip to announce about it: its own signed claim, which names the nodes that it has dialled, and
/// the chain of the certificate that signs the claim. The nodes that pass it on verify both.
public struct EdgePresence: Sendable, Equatable {
    /// The signed claim.
    public var claim: [UInt8]
    /// The chain of the certificate.
    public var chain: [UInt8]
    /// The accounts in the greeting that contained the presence, in case its claim contains only the name of their
    /// list. They are not encoded.
    public var accounts: [AccountID] = []

    /// The maximum size of a claim.
    public static let maximumClaimBytes = 4_096
    /// The maximum size of a chain.
    public static let maximumChainBytes = 16_384

    /// Creates a presence.
    public init(claim: [UInt8], chain: [UInt8]) {
        self.claim = claim
        self.chain = chain
    }

    var isWithinBounds: Bool { claim.count <= Self.maximumClaimBytes && chain.count <= Self.maximumChainBytes }
}
