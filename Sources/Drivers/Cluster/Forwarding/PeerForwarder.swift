import EventModel
import Membership
import PeerProtocol
import SansIO

/// Sends events to buses of remote cells, and returns a verdict for each.
///
/// The forwarder stores nothing on disk: its caller keeps each event until there is a verdict, and retries it after a
/// failure. A cell is reached through an uplink that it holds open to this node, through one of its nodes, or in a tunnel.
/// Events gather into a request while an earlier one is under way; an event for an idle cell is sent at once. If events
/// of several accounts wait for a cell, the accounts take turns.
///
/// The forwarder belongs to one shard.
public final class PeerForwarder {
    /// Receives the verdict on an event, or why there is none. Runs on a later turn.
    public typealias Completion = (Result<PeerVerdict, ForwardFailure>) -> Void
    /// Receives the verdicts on several events, each with the index of its event. Runs on a later turn for each.
    public typealias BatchCompletion = (Int, Result<PeerVerdict, ForwardFailure>) -> Void

    /// An event that waits or is under way; the lists that contain it share it.
    final class Item {
        let entry: ForwardEntry
        let account: AccountID
        let deadline: Timestamp?
        /// Nil unless it comes from a retry queue.
        let stamp: Stamp?
        private let place: Int
        private let completion: BatchCompletion

        init(
            _ entry: ForwardEntry,
            to account: AccountID,
            deadline: Timestamp?,
            stamp: Stamp?,
            place: Int,
            completion: @escaping BatchCompletion
        ) {
            self.entry = entry
            self.account = account
            self.deadline = deadline
            self.stamp = stamp
            self.place = place
            self.completion = completion
        }

        var isBacklog: Bool { stamp != nil }

        /// Whether the deadline has passed, so that nobody waits for the verdict any more.
        func isLate(at now: Timestamp) -> Bool { deadline.map { now >= $0 } ?? false }

        func finish(_ result: Result<PeerVerdict, ForwardFailure>) { completion(place, result) }
    }

    /// The events that wait for one cell or are under way to it.
    final class Lane {
        let cell: CellIdentity
        var nodes: [PeerNode] = []
        /// The nodes of other cells that hold its uplinks.
        var sponsors: [NodeIdentity] = []
        var batcher: AdaptiveBatcher<Item>
        var gauge: LinkGauge
        var large: LargeLane
        /// How long the latest batch waited for its response, and when that came.
        var latestResponse: (time: Duration, at: Timestamp)?
        /// Whether events with a deadline may be waiting.
        var hasDeadlines = false
        var isScheduled = false
        var isGathering = false
        /// Whether an event was added since the last search for idle lanes.
        var isTouched = true
        var failure: LaneFailure?
        var failover: LaneFailover = LaneFailover()

        init(_ cell: CellIdentity, _ settings: ForwarderSettings, clock: any ClockPort) {
            self.cell = cell
            large = LargeLane(settings.batches, clock: clock)
            batcher = AdaptiveBatcher(limits: settings.batches)
            gauge = LinkGauge(slowBytesPerSecond: settings.slowBytesPerSecond)
        }

        var isIdle: Bool { batcher.inFlight + large.inFlight == 0 && waitingItems == 0 && !isScheduled }
    }

    /// Identifies the store that the delivery ids belong to; set before the first event.
    public var origin: UInt64 = 0
    /// The uplinks that other cells hold open to this node.
    public let uplinks: UplinkRegistry
    /// Refuses the nodes of older releases.
    public let releases: PeerReleases = PeerReleases()
    /// Closed only on an edge.
    package let gate: BacklogGate
    /// Compresses requests in this way. It begins as in the settings.
    package var compression: ForwarderSettings.Compression
    /// Learns the leaders of other cells. Its owner reports changes with ``cellChanged(_:)``.
    public weak var follower: CellFollower?
    /// Returns the organization of an account of this cell, which receivers are told.
    public var organization: (AccountID) -> OrganizationPlace? = { _ in nil }
    /// Whether an account without a route may exist all the same, because its cell has stopped or this node is cut off.
    package var mayBeAway: (AccountID) -> Bool = { _ in false }
    /// Compresses requests for slow links; nil sends them uncompressed.
    public let compressor: (any CompressionPort)?
    /// Counts.
    public internal(set) var statistics = ForwarderStatistics()

    /// Reaches the cells to which there is no direct link.
    weak var tunnels: (any TunnelRoutes)?
    let settings: ForwarderSettings
    let directory: any RouteDirectory
    let dialled: UplinkRoutes
    /// Connections to other nodes.
    public let links: any PeerLinkPort
    let clock: any ClockPort
    var table = NodeTable()
    var scopes: AccountScopes
    var generator: SeededGenerator
    private(set) var lanes: [CellIdentity: Lane] = [:]
    /// The latest routes to cells of several members.
    private(set) var lastRoutes: [AccountID: (route: AccountRoute, usedAt: Timestamp)] = [:]
    var routesExpectedUntil: Timestamp?
    private var isSweepScheduled = false

    /// Creates a forwarder.
    ///
    /// - Parameters:
    ///   - directory: knows where accounts are hosted.
    ///   - links: connections to other nodes.
    ///   - clock: time and timers of the shard.
    ///   - seed: seeds the choice of nodes.
    ///   - settings: the settings.
    ///   - economy: for the uplinks that end here.
    ///   - compressor: compresses requests for slow links.
    ///   - dialled: on an edge, the routes of its ``UplinkKeeper``, whose uplinks then carry events too.
    public init(
        directory: any RouteDirectory,
        links: any PeerLinkPort,
        clock: any ClockPort,
        seed: UInt64,
        settings: ForwarderSettings,
        economy: UplinkEconomy? = nil,
        compressor: (any CompressionPort)? = nil,
        dialled: UplinkRoutes = UplinkRoutes()
    ) {
        precondition((1...256).contains(settings.batches.maximumItems), "a request takes 1 to 256 events")
        self.directory = directory
        (self.dialled, self.compressor) = (dialled, compressor)
        uplinks = UplinkRegistry(trustDomain: settings.trustDomain, clock: clock, settings: .init(economy: economy))
        (gate, compression) = (BacklogGate(clock: clock), settings.compression)
        self.links = links
        self.clock = clock
        self.settings = settings
        scopes = AccountScopes(trustDomain: settings.trustDomain)
        generator = SeededGenerator(seed: seed)
    }

    /// Sends an event to the cell that hosts an account. The cell is looked up each time.
    ///
    /// - Parameters:
    ///   - entry: the event.
    ///   - account: the owner of the receiving bus.
    ///   - deadline: when the event is no longer sent, because nobody waits for the verdict; nil for never.
    ///   - completion: receives the verdict, or why there is none.
    public func forward(
        _ entry: ForwardEntry,
        to account: AccountID,
        deadline: Timestamp? = nil,
        completion: @escaping Completion
    ) {
        forward([entry], to: account, deadline: deadline) { completion($1) }
    }

    /// Sends events to the cell that hosts an account. The cell is looked up once for all of them.
    ///
    /// - Parameters:
    ///   - entries: the events.
    ///   - account: the owner of the receiving buses.
    ///   - deadline: when the events are no longer sent, because nobody waits for the verdicts; nil for never.
    ///   - completion: receives the verdict on each event, or why there is none.
    public func forward(
        _ entries: [ForwardEntry],
        to account: AccountID,
        deadline: Timestamp? = nil,
        completion: @escaping BatchCompletion
    ) {
        submit(entries, to: account, deadline: deadline, isBacklog: false, completion: completion)
    }

    func submit(
        _ entries: [ForwardEntry],
        to account: AccountID,
        deadline: Timestamp?,
        isBacklog: Bool,
        completion: @escaping BatchCompletion
    ) {
        guard !entries.isEmpty else { return }
        // An event with a deadline has a caller that waits, and is no backlog.
        if gate.isClosed, deadline == nil { return awaitGate(entries, to: account, isBacklog, completion) }
        let listed = directory.route(to: account)
        var route = listed ?? lastRoute(to: account)
        let edge = uplinks.cell(hosting: account)
        let isIndirect = edge == nil && route?.nodes.isEmpty ?? true
        if isIndirect, let session = tunnels?.session(for: account) {
            route = route ?? AccountRoute(cell: CellIdentity(of: session.peer), nodes: [])
        } else if isIndirect {
            let retry: () -> Void = { [weak self] in
                self?.submit(entries, to: account, deadline: deadline, isBacklog: isBacklog, completion: completion)
            }
            if awaitRoute(retry) { return }
            // A caller must hear that nothing was sent before it gives up.
            let timeout = deadline.map { ($0 - clock.now) * 0.9 }
            let isConnecting = tunnels?.connect(to: account, within: timeout) { [weak self] failure in
                guard let failure else { return retry() }
                self?.statistics.events += UInt64(entries.count)
                self?.statistics.failures[failure.code.rawValue, default: 0] += UInt64(entries.count)
                for index in entries.indices { completion(index, .failure(failure)) }
            }
            if isConnecting == true { return }
        }
        statistics.events += UInt64(entries.count)
        let stamp: Stamp? = isBacklog ? Stamp(time: clock.elapsed, revision: gate.revision) : nil
        let items = entries.enumerated().lazy.map { place, entry in
            Item(entry, to: account, deadline: deadline, stamp: stamp, place: place, completion: completion)
        }
        guard let cell = edge ?? route?.cell else {
            for item in items { fail(item, .noRoute(to: account)) }
            return
        }
        // The cell would accept the events over the uplink, but its verdicts would not count.
        if edge == nil, let route, route.nodes.isEmpty, uplinks.hasSession(of: cell) {
            let text = "Cell \(cell) has an uplink to this node, but the uplink does not cover account \(account) now."
            for item in items { fail(item, ForwardFailure(.untrusted, text)) }
            return
        }
        let lane = lane(to: cell, of: account, route: route, isListed: listed != nil)
        if deadline != nil { lane.hasDeadlines = true }
        if isBacklog { lane.batcher.isMetered = isMetered(lane) }
        for item in items {
            switch lane.add(item) {
            case .taken: break
            case .evicting(let items):
                for item in items { fail(item, .full(item.entry.sourceAccount, cell)) }
            case .refused: fail(item, .full(item.entry.sourceAccount, cell))
            }
        }
        pumpSoon(lane)
    }

    private func pumpSoon(_ lane: Lane) {
        guard !lane.isScheduled else { return }
        lane.isScheduled = true
        _ = clock.schedule(after: .zero, for: .node) { [weak self] in
            lane.isScheduled = false
            self?.pump(lane)
        }
    }

    /// The sender has authorized the events already, so it gets them back if the guardrails change meanwhile.
    private func awaitGate(
        _ entries: [ForwardEntry],
        to account: AccountID,
        _ isBacklog: Bool,
        _ completion: @escaping BatchCompletion
    ) {
        gate.wait { [weak self, revision = gate.revision] in
            guard let self else { return }
            guard gate.revision != revision else {
                return forward(entries, to: account, isBacklog: isBacklog, completion: completion)
            }
            _ = clock.schedule(after: .zero, for: .node) {
                for index in entries.indices { completion(index, .failure(.guardrailsChanged)) }
            }
        }
    }

    /// The events and requests under way, by cell, in order. Cells that received nothing for a while are left out.
    public var cells: [CellStatus] {
        lanes.values.sorted { $0.cell < $1.cell }.map { lane in
            CellStatus(
                cell: lane.cell,
                waiting: lane.waitingItems,
                requests: lane.batcher.inFlight + lane.large.inFlight,
                allowedRequests: lane.batcher.allowedInFlight,
                hasUplink: uplinks.hasSession(of: lane.cell),
                trouble: currentFailure(of: lane),
                isCompressing: isCompressing(lane),
                slowness: slowness(of: lane)
            )
        }
    }

    func fail(_ item: Item, _ failure: ForwardFailure) {
        statistics.failures[failure.code.rawValue, default: 0] += 1
        _ = clock.schedule(after: .zero, for: .node) { item.finish(.failure(failure)) }
    }

    /// Sends requests as long as there are enough events for one, or none is under way.
    func pump(_ lane: Lane, isUrgent: Bool = false) {
        var isUrgent = isUrgent
        while !waitsForLink(lane), var items = lane.batcher.next(isUrgent: isUrgent) {
            isUrgent = false
            if lane.hasDeadlines { items = dropLate(items, lane) }
            items = dropOutdated(items)
            guard !items.isEmpty else {
                lane.batcher.batchDropped()
                continue
            }
            let batch: OpenBatch = OpenBatch(items, at: clock.now, isBacklog: items[0].isBacklog)
            lane.batcher.expandedBytes += batch.expandedBytes
            send(PeerRequest(lane: lane, items: items, batch: batch))
        }
        pumpLarge(lane)
        // If the limit allows no further request, the end of a request starts the next one.
        if lane.batcher.maySend, !waitsForLink(lane) { gather(lane) }
    }

    /// Fails the events whose deadline passed while they waited here; returns the others.
    func dropLate(_ items: [Item], _ lane: Lane) -> [Item] {
        if lane.batcher.waitingItems == 0 { lane.hasDeadlines = false }
        let now = clock.now
        return items.filter { item in
            guard item.isLate(at: now) else { return true }
            let text = "The event waited for cell \(lane.cell) until its deadline, and was not sent."
            fail(item, ForwardFailure(.overloaded, text))
            return false
        }
    }

    /// Makes sure that events that fill no request are sent soon nevertheless: the answer of the request under way may
    /// never come.
    private func gather(_ lane: Lane) {
        guard !lane.isGathering else { return }
        lane.isGathering = true
        _ = clock.schedule(after: settings.gatherTime, for: .node) { [weak self] in
            lane.isGathering = false
            self?.pump(lane, isUrgent: true)
        }
    }
}

/// A lane is created for the first event to a cell, and removed after a time without events.
extension PeerForwarder {
    /// The lane to the cell of an account, updated with its route. `isListed` is false for a route that the directory has lost.
    func lane(to cell: CellIdentity, of account: AccountID, route: AccountRoute?, isListed: Bool) -> Lane {
        let lane = lane(to: cell)
        if let route, route.cell == cell {
            if lane.nodes != route.nodes, !route.nodes.isEmpty { follower?.use(route: route.nodes, of: cell) }
            // What a dialled cell states outlasts its failovers, so such a route ends only if the account has left.
            if isListed, lane.failover.cell != nil, !dialled.contains(account) {
                lastRoutes[account] = (route, clock.now)
            }
            lane.nodes = route.nodes
            if lane.sponsors != route.sponsors { lane.sponsors = route.sponsors }
        }
        lane.isTouched = true
        return lane
    }

    private func lane(to cell: CellIdentity) -> Lane {
        if let lane = lanes[cell] { return lane }
        let lane = Lane(cell, settings, clock: clock)
        lane.failover.cell = follower?[cell]
        lanes[cell] = lane
        scheduleSweep()
        return lane
    }

    private func scheduleSweep() {
        guard !isSweepScheduled else { return }
        isSweepScheduled = true
        _ = clock.schedule(after: settings.idleTime, for: .node) { [weak self] in
            guard let self else { return }
            isSweepScheduled = false
            sweep()
        }
    }

    /// Forgets the cells and nodes to which nothing was sent since the last call.
    private func sweep() {
        lanes = lanes.filter { _, lane in
            defer { lane.isTouched = false }
            if lane.isTouched || !lane.isIdle { return true }
            follower?.use(route: nil, of: lane.cell)
            return false
        }
        lastRoutes = lastRoutes.filter { lastRoute(to: $0.key) != nil }
        table.forgetIdle(now: clock.now)
        if !lanes.isEmpty || !table.isEmpty { scheduleSweep() }
    }
}

extension ForwardFailure {
    /// The event has waited at the ``BacklogGate``, and was not sent.
    package static let guardrailsChanged: ForwardFailure = ForwardFailure(
        .offline,
        "The guardrails have changed while the event waited, so it is checked again.",
        retryWithin: .seconds(1)
    )

    fileprivate static func full(_ account: AccountID, _ cell: CellIdentity) -> ForwardFailure {
        ForwardFailure(.overloaded, "Too many events of account \(account) wait here for cell \(cell) already.")
    }
}
