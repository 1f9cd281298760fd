import EventModel
import SansIO

/// One node's part of the membership protocol: SWIM with Lifeguard, bound to certificates.
///
/// A value without I/O: its methods receive what happened and the time, and return what to do. The caller sends the
/// datagrams, makes the sync requests over peer links, reads ``nextWakeup`` after every call, and calls
/// ``timerFired(now:using:)`` at that time.
///
/// ## Sources
/// - SWIM: A. Das, I. Gupta, A. Motivala, "Scalable Weakly-consistent Infection-style Process Group Membership
///   Protocol", DSN 2002: round-robin probing in shuffled order (§4.3), indirect probes (§3.1), suspicion (§4.2), and
///   gossip that is sent with the probes (§4.1).
/// - Lifeguard: A. Dadgar, J. Phillips, J. Currey, "Lifeguard: Local Health Awareness for More Accurate Failure
///   Detection", DSN-W 2018: local health multiplier with nacks, dynamic suspicion timeout, buddy system.
///
/// ## The states of a member
/// A claim is a node's signed statement about itself. It has an incarnation, which only the node itself can raise. Of
/// two claims, the one with the higher incarnation counts. Within one incarnation, a view only moves forward:
/// ```
/// alive(i) < suspect(i) < dead(i) < alive(i+1) < ...        left(i) is a claim of its own
/// ```
/// - *alive → suspect*: this node's probe failed, or it received a present member's signed suspicion of incarnation
///   `i`.
/// - *suspect → dead*: the time of ``MembershipConfiguration/suspicionMultiplier`` is over. Each signer shortens it,
///   and counts once.
/// - *suspect or dead → alive*: only by the subject's own claim with a higher incarnation. A node makes at most 60 such
///   claims a minute, and at most 30 of them because of one other node; the next one is delayed by a second.
/// - *any → left*: only by the subject's own claim. Syncs do not send it to nodes that do not know the subject.
/// - *any → ejected*: the certificate is revoked, expired or untrusted.
///
/// The incarnation is the time of the node's clock in milliseconds when it signs, or its last incarnation plus one. It
/// therefore survives a restart without a file. If the clock was set back, the node receives its own former claim when
/// it joins, and raises its incarnation above it. No node accepts an incarnation, or the first datagram of an epoch,
/// that is more than 12 hours ahead of its own clock. A running node whose clock is set back by more than that
/// continues from the last incarnation that the others accepted.
///
/// ## Which statements are accepted from whom
/// | statement | accepted from |
/// |---|---|
/// | life, departure, incarnation, addresses, role, version, pressure, accounts | only with the signature of the subject |
/// | suspicion | a present member, with its signature; once for each signer, with a limited rate |
/// | a death, or the state in another view | nobody: this node probes the subject itself |
/// | the presence of an edge | a sponsor that the edge's own claim names |
/// | the answer to a probe | the target, with its signature over the nonce of the prober; a helper may pass it on |
///
/// Datagrams are encrypted with the key ring, which keeps out nodes without the key, and signed by their sender, which
/// keeps members from speaking in the name of others. A member that lies can only make false statements about itself,
/// and suspect each other member once, which the subject refutes. Claims are verified when they are new, and not again.
/// `SWIMInstance+Names.swift` describes what happens when two certificates claim one name.
///
/// ## Differences from the papers, and why
/// 1. *No verdicts.* In SWIM, any member can remove any other with a "confirm" message. Here, each node declares deaths
///    only for its own view.
/// 2. *Corroboration.* About six nodes that receive a suspicion probe its subject at once. This spreads a true
///    suspicion sooner, and lets a false one be refuted sooner. Before a node declares a death, it also pings the
///    subject three more times.
/// 3. *A failed probe becomes a suspicion when it ends*, after ``MembershipConfiguration/probeTimeout`` and
///    ``MembershipConfiguration/indirectTimeout``, not at the end of the period. The direct ping is repeated until
///    then, so that lost datagrams rarely lead to suspicions.
/// 4. *Time in which this node did not run does not count* (`ProtocolClock`), and is taken as a sign of poor local
///    health.
/// 5. *View sums.* Each datagram contains a sum of its sender's view. Two nodes sync in full over a peer link if their
///    views differ although no gossip is spreading, or if they differ by the same amount for a while although gossip
///    always is. Syncs are therefore rare when nothing happens, and start soon when they are needed.
/// 6. *Dead members are pinged for days*, and when one answers, the two nodes sync: a partition heals by itself.
/// 7. *Edges* are not probed; the nodes that hold their uplinks, their sponsors, state that they are present. Such a
///    statement has a number, names the certificate of the edge's claim, and counts as long as the sponsor is present
///    and has not restarted. A sponsor that receives a false statement in its own name answers with the true one and a
///    higher number. An edge without a sponsor is forgotten like a departed member, and syncs do not bring it back. An
///    edge does not probe either: it considers a member dead if two others do, or if one does and its own sync with the
///    member failed.
/// 8. *Idle nodes send no gossip.* Claims are not repeated, and rounds of gossip are sent only while there is something
///    to spread. Gossip about edges uses the room that gossip about members leaves.
public struct SWIMInstance {
    /// The configuration.
    public let configuration: MembershipConfiguration
    /// The trust domain of the nodes that it accepts.
    public let trustDomain: String
    /// Counts of all protocol steps.
    public internal(set) var counters = MembershipCounters()
    /// Which cell hosts which account, as this node sees it.
    public internal(set) var directory = AccountDirectory()
    /// The accounts of the nodes that this node considers dead, according to their last claims. A death may be a
    /// mistake, and a working link proves more than a missing datagram: if ``directory`` has no answer, events are sent
    /// according to this one.
    public internal(set) var formerDirectory = AccountDirectory()
    /// How slow this node seems to be: 0 is healthy.
    public internal(set) var localHealth = 0

    let crypto: any MembershipCrypto
    package let domain: UInt64

    var clock: ProtocolClock
    var timers = TimerHeap()
    var records: [MemberRecord]
    var freeSlots: [Int] = []
    var slots: [NodeKey: Int] = [:]
    var slotOfCertificate: [CertificateFingerprint: Int] = [:]

    /// The present members except this node, in the order in which they are probed. Departed members are removed when
    /// their turn comes.
    var active: [Int] = []
    var turn = 0
    /// Members that are dead, left or ejected. Members that are present again are removed when they are reached.
    var departed: [Int] = []
    /// Members that are probed before their turn.
    var extraProbes: [(slot: Int, reported: Member.State?)] = []
    var probesUnderWay = 0
    /// The number of present members, including this node.
    var present = 1
    /// The sum of what the present members add: equal views have equal sums.
    var viewSum: UInt64 = 0
    var viewChangedAt: Int64
    var lastDeathAt: Int64?

    /// Gossip about members, which is sent first.
    var queue = DisseminationQueue()
    /// Gossip about edges, which uses the remaining room.
    var edgeQueue = DisseminationQueue()
    /// Edges about which this node must repeat its statement, and whether the next repetition is scheduled.
    var attachmentsToRepeat: [NodeKey] = []
    var isRepeatScheduled = false
    var isGossipScheduled = false
    var relays: [Relay] = []
    var waiting = WaitingClaims()
    var syncing = SyncState()
    var edges = EdgeTable()
    var names = NameState()
    var lists = AccountLists()
    var listPullAt: Int64?
    var listAlarms = Allowance()

    /// The certificate that signs datagrams. For a while after a renewal, it is not that of the claim.
    var datagramCertificate: CertificateFingerprint
    var datagramCertificateUntil: Int64?
    var certificateTakenUpAt: Int64 = 0
    /// All of this node's accounts, while its claim lacks those that only a waiting certificate covers.
    var withheldAccounts: [AccountID]?
    var nextDatagram: UInt32 = 1
    var serial: UInt64 = 0
    var refutationPenalty = Allowance()
    var refutationsOfFloods = Allowance()
    var refutationShare = Allowance()
    /// The suspected incarnation for which a refutation is deferred.
    var refutationDue: UInt64?
    /// Statements about edges in this node's name that it has answered.
    var ownAttachments = Allowance()
    var wrongSignatures = Allowance()
    var unknownSenderPings = UnknownSenderPings()
    var sources = [Allowance](repeating: Allowance(), count: 256)
    /// Wrong signatures by source address, except those from the address of the member that they name.
    var wrongSources = [Allowance](repeating: Allowance(), count: 256)
    var clockDoubts = ClockDoubts()
    var strangeKeys = UnknownKeys()
    var rises = OwnRises()
    var isLeaving = false
    var seeds: [NodeEndpoint] = []
    var capacityAlarms = Allowance()
    var actions: [MembershipAction] = []

    /// Creates an instance that does nothing until ``started(seeds:now:using:)``; nil if the port does not know the
    /// certificate, or if it belongs to another node.
    ///
    /// - Parameters:
    ///   - identity: the identity of this node, and of the crypto port's own certificate.
    ///   - description: the node's description of itself.
    ///   - trustDomain: in lower case.
    ///   - configuration: must be valid.
    ///   - crypto: signatures, certificates and encryption; must know and trust its own certificate.
    ///   - now: the wall clock's time, which is the first incarnation.
    public init?(
        identity: NodeIdentity,
        description: NodeDescription,
        trustDomain: String,
        configuration: MembershipConfiguration = .lan,
        crypto: any MembershipCrypto,
        now: Timestamp
    ) {
        precondition(configuration.validate().isEmpty, "\(configuration.validate())")
        precondition(description.problems().isEmpty, "\(description.problems())")
        guard let facts = crypto.certificate(crypto.ownCertificate), facts.identity == identity,
            identity.isIn(trustDomain: trustDomain)
        else { return nil }
        self.configuration = configuration
        self.trustDomain = trustDomain
        self.crypto = crypto
        domain = crypto.digest(Array(trustDomain.utf8)[...]).high
        clock = ProtocolClock(now)
        viewChangedAt = now.milliseconds
        datagramCertificate = facts.fingerprint
        let incarnation = UInt64(max(now.milliseconds, 1))
        let claim = NodeClaim(
            node: NodeKey(crypto.digest(Array(identity.uri.utf8)[...])),
            identity: identity,
            life: .alive,
            incarnation: incarnation,
            epoch: incarnation,
            certificate: facts.fingerprint,
            description: description,
            endorsement: nil
        )
        let own = MemberRecord(
            claim: claim,
            signed: [],
            facts: facts,
            state: .alive,
            since: now.milliseconds,
            sinceWall: now
        )
        records = [own]
        slots[claim.node] = 0
        slotOfCertificate[facts.fingerprint] = 0
        followOwnAccounts()
        signOwnClaim()
        recount(0)
        publish(0)
        actions.removeAll()
    }

    /// This node, as it sees itself.
    public var own: Member { records[0].member }

    /// The description of this node, including the accounts that its certificate does not cover.
    public var ownDescription: NodeDescription {
        var description = records[0].claim.description
        description.accounts = withheldAccounts ?? description.accounts
        return description
    }

    /// Every known core member, including this node. The order has no meaning but is always the same.
    public var members: [Member] {
        var all: [Member] = []
        all.reserveCapacity(records.count)
        let free = Set(freeSlots)
        for (slot, record) in records.enumerated() where !free.contains(slot) { all.append(record.member) }
        return all
    }

    /// A member by its identity's key.
    public func member(_ key: NodeKey) -> Member? { slots[key].map { records[$0].member } }

    /// The key of an identity.
    public func key(of identity: NodeIdentity) -> NodeKey { NodeKey(crypto.digest(Array(identity.uri.utf8)[...])) }

    /// The number of members that are alive or suspected, including this node.
    public var presentCount: Int { present }

    /// The number of nodes whose claims were refused in the last ten minutes because they are more than 12 hours ahead
    /// of this node's clock.
    public var nodesAheadOfClock: Int { clockDoubts.count(now: clock.now) }

    /// A number that is equal in equal views, that is, views with the same present members at the same incarnations.
    public var viewFingerprint: UInt64 { viewSum }

    /// A number that is equal if the same statements of sponsors count for the same claims of edges.
    public var edgeFingerprint: UInt64 { edges.sum }

    /// The latest time for the next call of ``timerFired(now:using:)``. Read it after every call, because it may become
    /// earlier.
    public var nextWakeup: Timestamp {
        timers.earliest.map { clock.wallTime(of: $0) } ?? .distantFuture
    }
}
