/// How often each step of the protocol happened since the instance was created. Used for metrics: all counters only
/// rise.
public struct MembershipCounters: Equatable, Sendable {
    /// Datagrams sent.
    public var sentDatagrams: UInt64 = 0
    /// Their bytes after encryption.
    public var sentBytes: UInt64 = 0
    /// Datagrams received, of any kind.
    public var receivedDatagrams: UInt64 = 0
    /// Their bytes.
    public var receivedBytes: UInt64 = 0
    /// Datagrams dropped without verification because their sender sent too many, or because too many in its name had a
    /// wrong signature.
    public var droppedOverRate: UInt64 = 0
    /// Datagrams that no accepted key decrypts.
    public var droppedUnsealed: UInt64 = 0
    /// Datagrams that are too short or inconsistent.
    public var droppedMalformed: UInt64 = 0
    /// Datagrams, claims and suspicions of another trust domain.
    public var droppedForeign: UInt64 = 0
    /// Datagrams of an unknown version or type.
    public var droppedUnknown: UInt64 = 0
    /// Datagrams of senders whose certificate is not known yet.
    public var droppedUnknownSender: UInt64 = 0
    /// Datagrams, claims and suspicions with a wrong signature.
    public var droppedForged: UInt64 = 0
    /// Datagrams that were received before, or are too old to tell.
    public var droppedReplayed: UInt64 = 0
    /// Datagrams that start an epoch more than 12 hours ahead of this node's clock.
    public var droppedAheadOfClock: UInt64 = 0
    /// Datagrams and claims under a revoked, expired or untrusted certificate.
    public var droppedUnentitled: UInt64 = 0

    /// Probes started.
    public var probes: UInt64 = 0
    /// Probes answered directly or through another node.
    public var probesAnswered: UInt64 = 0
    /// Probes for which other nodes were asked.
    public var probesIndirect: UInt64 = 0
    /// Probes without an answer.
    public var probesFailed: UInt64 = 0
    /// Probes made for other nodes.
    public var relays: UInt64 = 0
    /// Declined probes for other nodes, because too many were under way in total or for one node.
    public var relaysDeclined: UInt64 = 0
    /// Nacks sent.
    public var nacksSent: UInt64 = 0
    /// Probes for another node that arrived here.
    public var misdirectedProbes: UInt64 = 0
    /// Suspicions raised by this node.
    public var suspicionsRaised: UInt64 = 0
    /// Suspicions accepted from other nodes.
    public var suspicionsHeard: UInt64 = 0
    /// Suspicions ignored because their signer may not take part, or had used up its allowance.
    public var suspicionsIgnored: UInt64 = 0
    /// Statements about edges ignored because their sponsor had used up its allowance, or because their number is more
    /// than 12 hours ahead of this node's clock.
    public var attachmentsIgnored: UInt64 = 0
    /// Edges forgotten because they were absent for too long, or because their places were needed.
    public var edgesForgotten: UInt64 = 0
    /// Claims that this node signed to refute a suspicion of itself.
    public var refutations: UInt64 = 0
    /// The part of them that was delayed by a second because there were very many.
    public var refutationsDeferred: UInt64 = 0
    /// Nodes declared dead.
    public var deaths: UInt64 = 0
    /// How often this node gave up incarnations because its clock had been more than 12 hours ahead.
    public var incarnationsAbandoned: UInt64 = 0
    /// Wake-ups that came so late that this node was not running, or its clock was set.
    public var lateWakeups: UInt64 = 0

    /// Claims accepted.
    public var claimsAccepted: UInt64 = 0
    /// Claims ignored because their subject changes too often.
    public var claimsOverRate: UInt64 = 0
    /// Claims refused because their incarnation is more than 12 hours ahead of this node's clock.
    public var claimsAheadOfClock: UInt64 = 0
    /// Claims under unknown certificates that were dropped because the node that passed them on had used up its places.
    public var claimsNotAwaited: UInt64 = 0
    /// Refused claims to a name under another certificate.
    public var claimsContested: UInt64 = 0
    /// Claims to accounts that the certificate does not cover.
    public var accountsOutsideScope: UInt64 = 0
    /// Accounts that a second cell has started to claim.
    public var accountsContested: UInt64 = 0
    /// Requested lists of accounts; each request is counted.
    public var accountListsRequested: UInt64 = 0
    /// Lists of accounts received.
    public var accountListsReceived: UInt64 = 0
    /// Lists of accounts sent to other nodes.
    public var accountListsServed: UInt64 = 0
    /// Lists that did not match their name.
    public var accountListsForged: UInt64 = 0
    /// Lists that match the name that their node signed, but are too long, too short, or out of order.
    public var accountListsRefused: UInt64 = 0
    /// Lists that were not requested because there is no room.
    public var accountListsWithoutRoom: UInt64 = 0
    /// Gossip items of unknown kinds, which were skipped.
    public var itemsSkipped: UInt64 = 0
    /// Rounds of gossip.
    public var gossipRounds: UInt64 = 0
    /// Syncs started.
    public var syncs: UInt64 = 0
    /// Syncs that failed.
    public var syncsFailed: UInt64 = 0
    /// Syncs answered.
    public var syncsServed: UInt64 = 0
    /// Certificate chains requested.
    public var chainsRequested: UInt64 = 0
    /// Certificate chains that did not verify.
    public var chainsRefused: UInt64 = 0

    /// Creates counters at zero.
    public init() {}
}
