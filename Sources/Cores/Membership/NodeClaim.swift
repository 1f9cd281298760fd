import EventModel
import SansIO

/// What a node says about itself. No other node may make these statements.
public struct NodeDescription: Equatable, Sendable {
    /// The part of a node in gossip.
    public enum Role: UInt8, Sendable {
        /// It probes other nodes and is probed.
        case core = 0
        /// It only dials out, so it cannot be probed. The nodes that hold its uplinks state that it is present.
        case edge = 1
    }

    /// The address where it receives gossip datagrams: an IP address and port.
    public var gossip: NodeEndpoint
    /// The address of its peer listener.
    public var peer: NodeEndpoint
    /// Its part in gossip.
    public var role: Role
    /// Its load, from 0 (idle) to 255 (refuses work). It changes in coarse steps to limit gossip.
    public var pressure: UInt8
    /// The software's version, at most 32 bytes of UTF-8.
    public var version: String
    /// The accounts that its cell hosts, in order and without repetitions; at most
    /// ``MembershipLimits/accountsPerNode``. A decoded claim contains the first ``MembershipLimits/accountsPerClaim``
    /// of them.
    public var accounts: [AccountID]
    /// For an edge: the nodes that it has dialled, at most two.
    public var sponsors: [NodeKey]

    /// Creates a description, and sorts the accounts.
    public init(
        gossip: NodeEndpoint,
        peer: NodeEndpoint,
        role: Role = .core,
        pressure: UInt8 = 0,
        version: String = "",
        accounts: [AccountID] = [],
        sponsors: [NodeKey] = []
    ) {
        self.gossip = gossip
        self.peer = peer
        self.role = role
        self.pressure = pressure
        self.version = version
        self.accounts = Array(Set(accounts)).sorted()
        self.sponsors = sponsors
    }

    /// Why the description does not fit into one claim; empty if it does.
    public func problems() -> [String] {
        var found: [String] = []
        for (name, endpoint) in [("gossip", gossip), ("peer", peer)] {
            if !(1...MembershipLimits.hostBytes).contains(endpoint.host.utf8.count) {
                found.append("the \(name) host must have 1 to \(MembershipLimits.hostBytes) bytes")
            }
            if endpoint.port == 0 { found.append("the \(name) port must not be 0") }
        }
        if version.utf8.count > MembershipLimits.versionBytes {
            found.append("the version has more than \(MembershipLimits.versionBytes) bytes")
        }
        if accounts.count > MembershipLimits.accountsPerNode {
            found.append("\(accounts.count) accounts: a node announces at most \(MembershipLimits.accountsPerNode)")
        }
        if sponsors.count > MembershipLimits.sponsors {
            found.append("an edge has at most \(MembershipLimits.sponsors) sponsors")
        }
        return found
    }
}

/// The limits of the message formats. They are not configurable.
public enum MembershipLimits {
    /// The maximum number of accounts of one node.
    public static let accountsPerNode = 10_000
    /// The maximum number of accounts in one claim, so that the claim fits into a datagram. If there are more, the
    /// claim contains these and the digest of the whole list.
    public static let accountsPerClaim = 64
    /// The maximum size of a host in a claim.
    public static let hostBytes = 64
    /// The maximum size of a version in a claim.
    public static let versionBytes = 32
    /// The maximum number of sponsors that an edge names.
    public static let sponsors = 2
    /// The maximum size of a certificate chain.
    public static let chainBytes = 65_535
    /// The maximum size of a certificate chain that version 0.2.0 accepts.
    public static let portableChainBytes: Int = 8192
    /// The maximum size of a signature.
    public static let signatureBytes = 80
    /// The maximum size of a signed claim: all fields at their longest fit into it, and it fits into a datagram of
    /// 1,400 bytes.
    public static let claimBytes = 1200
}

/// A node's signed statement about itself: whether it takes part, its addresses, and its accounts.
public struct NodeClaim: Equatable, Sendable {
    /// Whether the node takes part or has left on purpose.
    public enum Life: UInt8, Sendable {
        /// It takes part.
        case alive = 1
        /// It has left and wants to be forgotten.
        case left = 2
    }

    /// The signature of a previous certificate for the certificate that signs the claim.
    public struct Endorsement: Equatable, Sendable {
        /// The previous certificate.
        public var previous: CertificateFingerprint
        /// Its signature over ``NodeClaim/endorsedBytes(domain:node:previous:next:)``.
        public var signature: [UInt8]
    }

    /// The digest of ``identity``.
    public var node: NodeKey
    /// The node that makes the claim.
    public var identity: NodeIdentity
    /// Whether the node takes part.
    public var life: Life
    /// Orders the claims of the node: the highest one counts. The time of the node's own clock in milliseconds, raised
    /// where necessary.
    public var incarnation: UInt64
    /// The incarnation with which the process of the node started; datagrams of earlier epochs are stale.
    public var epoch: UInt64
    /// The certificate that signs the claim.
    public var certificate: CertificateFingerprint
    /// The node's description of itself.
    public var description: NodeDescription
    /// Present in the claims after a renewal of the certificate.
    public var endorsement: Endorsement?
    /// The name of the whole list of accounts, if the claim does not contain all of them.
    public var accountList: AccountListName?
}
