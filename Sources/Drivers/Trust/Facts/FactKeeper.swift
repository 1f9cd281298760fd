import Certificates
import Cluster
import EventModel
import Membership
import SansIO
import StorePorts

/// A node's signed facts and its address book. It stores and enforces them, spreads the facts, and finds cells that have moved or
/// that gossip has lost. Belongs to the shard.
package final class FactKeeper {
    package struct Settings {
        let identity: NodeIdentity
        let trustDomain: String
        /// How often revocation lists are compared with one cell, and the longest pause after a failure.
        let interval: Duration
        let seed: UInt64

        package init(identity: NodeIdentity, trustDomain: String, interval: Duration, seed: UInt64) {
            precondition(interval > .zero, "the keeper would never rest")
            self.identity = identity
            self.trustDomain = trustDomain
            self.interval = interval
            self.seed = seed
        }
    }

    package struct Ports {
        let certificates: any CertificatePort
        let trust: any TrustStorePort
        let store: any StorePort
        let side: any SidePort
        let clock: any ClockPort
        let links: any PeerLinkPort
        /// They reach superseded nodes, and work for one.
        let inquiries: any PeerLinkPort
        let neighbours: any NeighbourPort
        let log: TrustLog

        package init(
            certificates: any CertificatePort,
            trust: any TrustStorePort,
            store: any StorePort,
            side: any SidePort,
            clock: any ClockPort,
            links: any PeerLinkPort,
            inquiries: any PeerLinkPort,
            neighbours: any NeighbourPort,
            log: TrustLog
        ) {
            self.certificates = certificates
            self.trust = trust
            self.store = store
            self.side = side
            self.clock = clock
            self.links = links
            self.inquiries = inquiries
            self.neighbours = neighbours
            self.log = log
        }
    }

    package let revocations: RevocationRelay
    package let successions: SuccessionRelay
    /// The hosts of `offsite.standby`; nil without the section.
    package var standby: [String]? { didSet { wake() } }
    /// Reads the hosts in the certificate of the API, beside the shard. Those that are no member's address are the cell's names.
    package var listenerHosts: (@Sendable () -> [String]?)? { didSet { announceSoon() } }
    /// Called when there are other facts to pass on.
    package var onChange: () -> Void = {}
    /// Called with a verified succession of this node's own cell, once the store has taken it or failed to.
    package var onSuperseded: (CellSuccession) -> Void = { _ in }
    /// Called in each review, for a further kind of facts. Returns the time until its next exchange.
    var onReview: () -> Duration? = { nil }
    /// Called when there are other revocation lists.
    var onLists: () -> Void = {}

    let settings: Settings
    let ports: Ports
    let lists: FactSpreader<RevocationSet, CellIdentity>
    let inquiries: FactSpreader<SuccessionRows, NodeEndpoint>
    var generator: SeededGenerator
    /// Nil unless the keeper runs.
    var members: (() -> [PeerNode])?
    var search: CellSearch = CellSearch()
    var datagrams: DatagramWatch = DatagramWatch()
    /// The digest in the last response of each cell to this edge's report, once the edge has exchanged successions with it.
    var heardDigests: [CellIdentity: String] = [:]
    var announced: Whereabouts?
    /// The trust store's number of reloads at the last ``announcement``.
    var announcedReloads: UInt64?
    var announcement: Recurrence = Recurrence()
    var lostVersions: LostVersions = LostVersions()
    var listRound: Recurrence = Recurrence()
    var inquiryRound: Recurrence = Recurrence()

    private var repair: Recurrence = Recurrence()
    private var verification: Recurrence = Recurrence()
    /// The trust store's number of reloads at the last ``verification``.
    private var verifiedReloads: UInt64?
    private var timer: TimerToken?
    private var isAwake: Bool = false
    private var lastReview: Timestamp?

    /// Nothing notifies the keeper of a new certificate, a new member or a silent uplink.
    static let longestRest: Duration = .seconds(10)
    private static let verificationInterval: Duration = .seconds(600)
    /// A review takes time in proportion to the cluster, and so does the number of notifications.
    private static let reviewSpacing: Duration = .milliseconds(200)

    package init(_ settings: Settings, ports: Ports) {
        let context: FactContext = FactContext(
            cell: CellIdentity(of: settings.identity),
            trustDomain: settings.trustDomain,
            certificates: ports.certificates,
            trust: ports.trust,
            log: ports.log
        )
        var generator: SeededGenerator = SeededGenerator(seed: settings.seed)
        self.settings = settings
        self.ports = ports
        revocations = FactRelay(
            context,
            store: ports.store,
            side: ports.side,
            clock: ports.clock,
            seed: generator.next()
        )
        successions = FactRelay(
            context,
            store: ports.store,
            side: ports.side,
            clock: ports.clock,
            seed: generator.next()
        )
        lists = FactSpreader(revocations, links: ports.links, clock: ports.clock)
        inquiries = FactSpreader(successions, links: ports.inquiries, clock: ports.clock)
        self.generator = generator
        revocations.onChange = { [weak self] _, hasNewDigest in self?.revocationsChanged(hasNewDigest) }
        successions.onChange = { [weak self] in self?.successionsChanged(since: $0, hasNewDigest: $1) }
        successions.onMessage = { [weak self] in self?.noteOwnVersion(in: $0) }
        successions.onStored = { [weak self] former in
            guard let self, let successor = successions.set.successor, successor != former.successor else { return }
            onSuperseded(successor)
        }
        lists.onOutcome = { [weak self] _, _, _ in self?.wake() }
        inquiries.onOutcome = { [weak self] in self?.take($1, from: $0, took: $2) }
    }

    /// The handlers for the peer listener, by path.
    package var routes: [String: (HTTPRequest, any HTTPReply) -> Void] {
        [RevocationSet.kind.path: revocations.answer, SuccessionRows.kind.path: successions.answer]
    }

    /// Puts the stored facts in force. The node must not accept peers before.
    package func load(completion: @escaping ((any Error)?) -> Void) {
        ports.store.configuration(prefix: RevocationSet.prefix, within: .nodeWithoutLimit) { [self] storedLists in
            ports.store.configuration(prefix: SuccessionRows.prefix, within: .nodeWithoutLimit) { [self] storedRows in
                do {
                    try revocations.load(storedLists.get())
                    try successions.load(storedRows.get())
                } catch {
                    return completion(error)
                }
                successions.context.retired = revocations.set.retirements(in: settings.trustDomain)
                ports.neighbours.remember(successions.set.book.remembered)
                if let successor = successions.set.successor { onSuperseded(successor) }
                completion(nil)
            }
        }
    }

    /// Begins the regular work. `members` lists those of the own cell, at the peer addresses that they advertise.
    package func start(members: @escaping () -> [PeerNode]) {
        precondition(self.members == nil, "started twice")
        self.members = members
        ports.neighbours.onNeighbours = { [weak self] in self?.wake() }
        wake()
    }

    package func stop() {
        members = nil
        ports.neighbours.onNeighbours = {}
        if let timer { ports.clock.cancel(timer) }
        timer = nil
        isAwake = false
    }

    package func isRetired(_ cell: CellIdentity) -> Bool { successions.context.retired.contains(cell) }

    private func revocationsChanged(_ hasNewDigest: Bool) {
        successions.context.retired = revocations.set.retirements(in: settings.trustDomain)
        guard hasNewDigest else { return }
        ports.neighbours.certificatesReloaded()
        spreadRevocations()
        wake()
        onLists()
        onChange()
    }

    /// Looks soon for what there is to do.
    func wake() {
        guard members != nil, !isAwake else { return }
        let rest: Duration = lastReview.map { $0 + Self.reviewSpacing - ports.clock.now } ?? .zero
        schedule(after: min(max(rest, .zero), Self.reviewSpacing))
        isAwake = true
    }

    private func schedule(after delay: Duration) {
        if let timer { ports.clock.cancel(timer) }
        timer = ports.clock.schedule(after: delay, for: .node) { [weak self] in self?.review() }
    }

    private func review() {
        timer = nil
        isAwake = false
        guard let members else { return }
        let now: Timestamp = ports.clock.now
        let neighbours: Neighbours = ports.neighbours.neighbours
        let own: [PeerNode] = members().sorted { $0.identity < $1.identity }
        let period: Duration = min(settings.interval, Self.longestRest)
        lastReview = now
        if repair.isDue(every: period, now: now) {
            repeatFailedWrites()
            verifySuccessions()
        }
        learn(from: neighbours, members: own)
        announce(own, isEdge: neighbours.uplinkSeeds != nil)
        let waits: [Duration?] = [inquire(among: neighbours), compareLists(among: neighbours), onReview()]
        if !isAwake, self.members != nil { schedule(after: waits.compactMap { $0 }.reduce(period, min)) }
    }

    private func verifySuccessions() {
        guard !successions.isBehind, !successions.set.relocated.isEmpty else { return }
        let reloads: UInt64 = ports.trust.reloads
        guard verification.isDue(every: Self.verificationInterval, now: ports.clock.now) || reloads != verifiedReloads
        else { return }
        verifiedReloads = reloads
        successions.update(
            { [context = successions.context, now = ports.clock.wall] in
                $0.withholdUnverifiable(in: context, now: now)
            },
            completion: { _ in }
        )
    }

    /// The doctor reports a failure meanwhile.
    private func repeatFailedWrites() {
        if !revocations.isBehind, revocations.isUnsaved || !revocations.set.lists.isEmpty && revocations.hasNewRoots {
            revocations.update({ _ in }, completion: { _ in })
        }
        if !successions.isBehind, successions.isUnsaved { successions.update({ _ in }, completion: { _ in }) }
    }
}

/// Something that is done at intervals, and at once the first time.
struct Recurrence {
    private var last: Timestamp?

    /// Begins the next period if this one is over, or if the clock was set back.
    mutating func isDue(every interval: Duration, now: Timestamp) -> Bool {
        if let last, (.zero..<interval).contains(now - last) { return false }
        last = now
        return true
    }
}
