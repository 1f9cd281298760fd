import EventModel
import SansIO

/// What the caller of a ``SWIMInstance`` must do. Actions are independent of each other; they are in the order of their
/// causes.
public enum MembershipAction: Equatable, Sendable {
    /// Send a datagram, which is encrypted and complete.
    case send([UInt8], to: NodeEndpoint)
    /// Make one request to ``MembershipSync/path`` over a peer link, and pass its result and number to
    /// ``SWIMInstance/receivedSyncReply(_:number:now:using:)`` or ``SWIMInstance/syncFailed(number:now:using:)``.
    case sync(MembershipSync)
    /// Tell the observers. Nothing else needs to be done.
    case event(MembershipEvent)
}

/// A request for a full-state sync with another node.
public struct MembershipSync: Equatable, Sendable {
    /// The path of the requests.
    public static let path = "/peer/v1/membership"
    /// The time limit of the exchange.
    public static let timeout: Duration = .seconds(5)

    /// Identifies the exchange.
    public var number: UInt64
    /// The node to ask; without a URI for a seed.
    public var peer: PeerAddress
    /// The request's body.
    public var body: [UInt8]
}

/// A change in this node's view, or something that a person should know.
public enum MembershipEvent: Equatable, Sendable {
    /// A node appeared, or came back after it was dead or had left.
    case joined(Member)
    /// A node does not answer, according to the named node; it is still used.
    case suspected(Member, by: NodeIdentity)
    /// A suspected node has shown that it is alive.
    case recovered(Member)
    /// A node is considered dead.
    case died(Member)
    /// A node left on purpose.
    case left(Member)
    /// A node is ejected because its certificate is not valid any more.
    case ejected(Member, reason: EjectionReason)
    /// A node's description, certificate or address changed.
    case changed(Member)
    /// The directory of accounts changed.
    case directory(DirectoryChange)
    /// A possible attack or operating mistake.
    case alarm(MembershipAlarm)
    /// The other nodes know that this node leaves: the process may end.
    case leaveCompleted
}

/// Why a certificate is not valid any more.
public enum EjectionReason: String, Equatable, Sendable {
    /// A revocation list names it.
    case revoked
    /// Its validity period is over.
    case expired
    /// Its root is not trusted any more.
    case untrusted
}

/// Something that a person should examine.
public enum MembershipAlarm: Equatable, Sendable {
    /// Another certificate claims the name of a live node; the claim was refused.
    case nameContested(NodeIdentity, held: CertificateFingerprint, contender: CertificateFingerprint, at: NodeEndpoint)
    /// A node came back with a certificate that its previous one did not endorse.
    case nameReplaced(NodeIdentity, previous: CertificateFingerprint, now: CertificateFingerprint)
    /// Another process signs claims with this node's own certificate.
    case duplicateSelf(at: NodeEndpoint)
    /// A node claims to host an account that its certificate does not cover; the claim to that account is ignored.
    case accountOutsideScope(NodeIdentity, AccountID)
    /// Two cells claim an account; the directory answers with `owner`.
    case accountContested(AccountID, owner: CellIdentity, other: CellIdentity)
    /// A node names a list of accounts with an impossible length; only the accounts in its claim count.
    case accountListTooLong(NodeIdentity, accounts: Int)
    /// No node could provide a node's list of accounts; it is still requested from time to time.
    case accountListMissing(NodeIdentity, accounts: Int)
    /// There is no room for more lists of accounts, so accounts are missing in this directory.
    case tooManyAccounts(limit: Int)
    /// A node suspects more nodes than is plausible; its suspicions are ignored for a while.
    case suspicionFlood(NodeIdentity)
    /// A node makes more statements about its edges than is plausible; the excess is ignored.
    case attachmentFlood(NodeIdentity)
    /// This node's clock was set back after it was so far ahead that other nodes refused its claims.
    case ownClockAhead(by: Duration)
    /// A node's claim is refused because it is more than 12 hours ahead of this node's clock. `nodes` is the number of
    /// nodes for which this happened recently. One of the clocks is wrong; if there are several nodes, it is this
    /// node's own.
    case clockBehind(NodeIdentity, by: Duration, nodes: Int)
    /// A clock differs from those of most nodes by 10 s or more; `lead` is negative if it is behind. If it is not certain, it
    /// differs from this node's own clock, and either may be wrong.
    case clockWrong(NodeIdentity, lead: Duration, isOwn: Bool, isCertain: Bool)
    /// Datagrams from an address are encrypted with a key that this node does not have; a member may announce the address.
    case unknownKey(UInt32, at: NodeEndpoint, of: NodeIdentity?)
    /// There is no room for more members, so nodes are missing in this view.
    case tooManyMembers(limit: Int)
}

/// One node, as this node sees it.
public struct Member: Equatable, Sendable {
    /// What this node knows about the state of another one. Within one incarnation, the state only moves forward in
    /// this order.
    public enum State: String, Equatable, Sendable {
        /// It takes part.
        case alive
        /// It did not answer, and has some time to refute the suspicion.
        case suspect
        /// It did not refute the suspicion in time. It is pinged for days.
        case dead
        /// It left on purpose.
        case left
        /// Its certificate was refused.
        case ejected
    }

    /// Who it is.
    public var identity: NodeIdentity
    /// Identifies it on the wire.
    public var key: NodeKey
    /// Its state in this view.
    public var state: State
    /// The incarnation of its known claim.
    public var incarnation: UInt64
    /// Its certificate.
    public var certificate: CertificateFingerprint
    /// The end of its certificate's validity.
    public var notAfter: Timestamp
    /// Its description of itself, without the accounts that its certificate does not cover.
    public var description: NodeDescription
    /// When the state was reached.
    public var since: Timestamp
}
