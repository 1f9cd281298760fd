import Authorization
import Cluster
import Delivery
import Encryption
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import PeerProtocol
import Queues
import Router
import SansIO
import StorePorts

/// Cells that forward events to each other, by rules and for callers; some of the events are allowed and some are not.
///
/// In the meantime, policies change and an account moves. ``CellPlan`` describes the cells, and ``Route`` the routes of
/// the events.
public final class ForwardingWorkload: Workload {
    static let trustDomain = "sim.example"
    let plan: CellPlan
    unowned let world: World
    var record: ForwardingRecord
    var history = PolicyHistory()
    var generator: SeededGenerator
    var isActive = false
    /// The mean time between two bursts of events of a cell.
    let interval: Duration
    private(set) var machines: [Machine] = []
    /// The cell that hosts the wanderer.
    private(set) var host = 0
    /// The policy changes that are under way, by number.
    var pendingChanges: [PolicyHistory.Pair: Int] = [:]
    /// How often policies were changed.
    var policyChanges = 0
    /// How often a relay has tampered with a tunnel.
    var lies: Int = 0
    var onFailedAttempt: (_ site: Int, _ rule: String, _ target: String) -> Void = { _, _, _ in }
    var accountMoves: Int { moveTimes.count }
    /// When the wanderer moved.
    private var moveTimes: [Int64] = []
    private let directory = StaticDirectory()
    private var endpoints: [Int: NodeEndpoint] = [:]
    /// What the cells need for gossip; nil if their configuration tells where accounts are hosted.
    private let gossip: (authority: SimulatedAuthority, ring: SimulatedKeyRing)?

    /// Creates a workload.
    ///
    /// - Parameters:
    ///   - world: the world to fill.
    ///   - cells: the number of cells, at least three.
    ///   - interval: the mean time between two bursts of events of a cell.
    ///   - isGossiping: whether the cells learn by gossip where accounts are hosted.
    ///   - hasTunnels: whether edges are reached through relays, which needs gossip.
    public init(
        _ world: World,
        cells: Int,
        interval: Duration = .seconds(10),
        isGossiping: Bool = false,
        hasTunnels: Bool = false
    ) {
        precondition(cells >= 3, "an event goes to two other cells")
        self.world = world
        self.interval = interval
        gossip =
            isGossiping
            ? (SimulatedAuthority(world: world, trustDomain: Self.trustDomain), SimulatedKeyRing(world: world)) : nil
        var generator = world.generator(for: "forwarding")
        plan = CellPlan(cells: cells, isGossiping: isGossiping, hasTunnels: hasTunnels, using: &generator)
        self.generator = generator
        record = ForwardingRecord(cells: cells, queues: plan.sites.count * Queue.allCases.count)
    }

    /// Adds and starts the cells, and creates their rules. There are no faults yet.
    public func prepare(_ world: World, nodes: Int) {
        for index in plan.sites.indices { addSite(index) }
        world.run(for: .seconds(1))
        for index in plan.sites.indices { configure(index) }
        world.run(for: .seconds(5))
        applyHosting()
        for cell in 0..<plan.cells { scheduleBurst(cell) }
        for index in plan.sites.indices { consume(index) }
        schedulePolicyChange()
        scheduleWandering()
    }

    /// Starts to put events.
    public func begin() {
        isActive = true
    }

    /// Stops putting events.
    public func rest() {
        isActive = false
        world.after(.seconds(12)) { [self] in returnWanderer() }
    }

    /// The wanderer moves without its data. If it has left deliveries on a node that was down, they wait for it there, so an
    /// operator moves it back.
    private func returnWanderer() {
        let bus = CellPlan.bus(plan.wanderer)
        let stranded = plan.sites.indices.first {
            plan.sites[$0].cell != host && node($0)?.router.books[bus]?.waiting ?? 0 > 0
        }
        if let stranded, !isActive { moveWanderer(to: plan.sites[stranded].cell) }
    }

    func node(_ site: Int) -> ForwardingNode? {
        machines[site].node as? ForwardingNode
    }

    /// The node of a site if it serves requests now.
    func serving(_ site: Int) -> ForwardingNode? {
        guard machines[site].isRunning, let node = node(site), node.isReady else { return nil }
        return node
    }

    /// The indices of a cell's nodes among the sites.
    func sites(of cell: Int) -> [Int] {
        plan.sites.indices.filter { plan.sites[$0].cell == cell }
    }

    /// Moves the wanderer to a cell, or to the next of its hosts. The cells learn about it at different times.
    func moveWanderer(to cell: Int? = nil) {
        host = cell ?? plan.hosts[((plan.hosts.firstIndex(of: host) ?? 0) + 1) % plan.hosts.count]
        moveTimes.append(world.time)
        entitle(sites(of: host))
        world.after(.seconds(60)) { [self] in entitle(Array(plan.sites.indices)) }
        world.after(.milliseconds(generator.below(10_000))) { [self] in claim(cell: host) }
        world.after(.milliseconds(generator.below(10_000))) { [self] in applyHosting() }
    }
}

/// The machines and their addresses.
extension ForwardingWorkload {
    /// The current identity in the certificate of a site. If cells gossip, only the host of the wanderer has the
    /// wanderer's account in its certificate.
    private func names(_ site: CellPlan.Site) -> CertificateIdentity {
        plan.names(site, withWanderer: gossip == nil ? plan.hosts.contains(site.cell) : site.cell == host)
    }

    /// Gives nodes certificates for the accounts that they host now.
    private func entitle(_ sites: [Int]) {
        for index in sites {
            let names = names(plan.sites[index])
            guard machines[index].certificate.identity != names else { continue }
            world.network.certificates.renew(machines[index], as: names)
        }
    }

    /// The number of nodes, the first ones, that are in the configuration of all gossiping nodes.
    private static let seedCount = 2

    private static func endpoint(_ index: Int) -> NodeEndpoint {
        NodeEndpoint(host: "10.0.0.\(index + 1)", port: 7443)
    }

    private func addSite(_ index: Int) {
        let site = plan.sites[index]
        let machine = world.addMachine(
            name: "c\(site.cell)n\(site.node)",
            endpoint: Self.endpoint(index),
            certificate: world.network.certificates.issue(names(site))
        )
        // Nodes that start must be able to find some others.
        machine.hasFixedAddress = gossip != nil && index < Self.seedCount
        machines.append(machine)
        machine.store.onDurable = { [unowned self] records, _ in
            for record in records { tookIn(record, at: index) }
        }
        machine.store.onSend = { [unowned self] in movesOut($0, at: index) }
        machine.boot = { [unowned self] in boot($0, index) }
        machine.start()
    }

    private func boot(_ machine: Machine, _ index: Int) -> ForwardingNode {
        let site = plan.sites[index]
        claimed(index)
        var settings = plan.settings(site.cell, hosting: hosted(by: site.cell))
        settings.uplinks = plan.dialled(by: site.cell).map { machines[$0].peerAddress }
        settings.tunnels = plan.hasTunnels ? gossip?.authority : nil
        settings.gossip = gossip.map { authority, ring in
            GossipPlan(authority: authority, ring: ring, seeds: (0..<Self.seedCount).map(Self.endpoint))
        }
        // Cell 1 is of a release without the short form.
        settings.terms = site.cell == 1 ? nil : UplinkTerms()
        settings.prepare = { [unowned self] in $0.onNotice = { [unowned self] in heard($0, from: index) } }
        let node: ForwardingNode = ForwardingNode(machine, settings, directory: directory)
        node.router.decider.directory = Self.identities(of: site.cell)
        return node
    }

    /// Returns the accounts of a cell. At the beginning, all hosts of the wanderer have its bus and queue; after that,
    /// only one of them hosts it.
    private func hosted(by cell: Int) -> Set<AccountID> {
        let isPreparing = world.elapsed < .seconds(1)
        return plan.hosts.contains(cell) && (isPreparing || cell == host)
            ? [CellPlan.account(cell), CellPlan.account(plan.wanderer)] : [CellPlan.account(cell)]
    }

    private func applyHosting() {
        for index in plan.sites.indices where plan.hosts.contains(plan.sites[index].cell) {
            node(index)?.host(hosted(by: plan.sites[index].cell))
        }
    }

    /// Announces the address of a node. The edge is restarted if a node that it dials has moved, as an administrator
    /// would do.
    private func claimed(_ index: Int) {
        defer { endpoints[index] = machines[index].endpoint }
        guard plan.dialled(by: plan.edge).contains(index) else { return }
        if let before = endpoints[index], before != machines[index].endpoint {
            world.after(.seconds(1)) { [self] in
                for edge in sites(of: plan.edge) where machines[edge].isUp {
                    machines[edge].stop()
                    machines[edge].start()
                }
            }
        }
        claim(cell: plan.sites[index].cell)
    }

    private func claim(cell: Int) {
        let nodes = sites(of: cell).filter(machines.indices.contains).compactMap { index in
            NodeIdentity(uri: CellPlan.uri(plan.sites[index])).map {
                PeerNode(identity: $0, endpoint: machines[index].endpoint)
            }
        }
        guard let first = nodes.first else { return }
        let route = AccountRoute(cell: CellIdentity(of: first.identity), nodes: nodes)
        directory.routes[CellPlan.account(cell)] = route
        if cell == host { directory.routes[CellPlan.account(plan.wanderer)] = route }
    }
}

/// What the world observes of the nodes.
extension ForwardingWorkload {
    /// Handles a record that a node stored: one of its own events, or one from another cell.
    private func tookIn(_ record: IntakeRecord, at index: Int) {
        let bytes = node(index)?.router.encryption.event(of: record) ?? []
        // The records of the duplicate window are stored beside the events.
        if (try? WindowRecord(decoding: bytes)) != nil { return }
        guard let target = record.targets.first,
            let bus = node(index)?.router.catalog.state.revision(target)?.bus,
            let event = Self.event(in: bytes)
        else { return self.record.found("\(machines[index].name) accepted a record that cannot be read") }
        let own = plan.sites[index].cell
        if event.cell == own, bus.account == CellPlan.account(own) { return }
        let name = self.record.name(event)
        let route = self.record.routes(of: event)?.first { $0.destination(from: event.cell, in: plan) == bus }
        guard let route else { return self.record.found("\(name) was accepted on \(bus.arn), but not sent to it") }
        // Steps of the clock do not count as time, and neither does the drift during a window.
        let window = (CellPlan.window - .seconds(1)).microseconds
        let putTime = self.record.putTime(of: event)
        let time = ForwardingRecord.NodeTime(time: world.time, gained: machines[index].clockGain.microseconds)
        self.record.takeIn(event, route, at: index, time, window: window) { other in
            mayRepeat(at: index, after: other, putAt: putTime)
        }
        let pair = PolicyHistory.Pair(site: index, sender: event.cell, statement: route.statement)
        guard !history.mayBeAllowed(pair, at: world.time) else { return }
        self.record.found("\(name) crossed to \(bus.arn) by way of \(route) without a policy that allows it")
    }

    /// Whether a node may not know what another one accepted. The nodes of a cell have separate duplicate windows, and
    /// so do the cells between which an account moves. Cells learn about a move within ten seconds, and a record that
    /// waits for a stalled disk is accepted when the disk continues. Therefore every move since the event was put
    /// counts.
    private func mayRepeat(at index: Int, after other: Int, putAt putTime: Int64) -> Bool {
        let cells = [plan.sites[index].cell, plan.sites[other].cell]
        guard cells[0] != cells[1] else { return true }
        return cells.allSatisfy(plan.hosts.contains) && moveTimes.contains { $0 > putTime - 10_000_000 }
    }

    private func heard(_ notice: RouterNotice, from index: Int) {
        let name: String = machines[index].name
        switch notice {
        case .dropped(_, let rule, let sequence, let failure, let reason):
            record.found("node \(name) dropped \(sequence) of \(rule): \(failure.code), \(reason)")
        case .expired(_, let rule, let count): record.found("node \(name) let \(count) events of \(rule) expire")
        case .attemptFailed(let target, let rule, _, true): onFailedAttempt(index, rule, target)
        default: break
        }
    }

    /// Called before a node moves deliveries to one of its queues. Dead letters of a full queue are counted now, while
    /// they are still in the queue. Those that could not be written at first, and expired in the meantime, were counted
    /// then.
    private func movesOut(_ send: QueueSend, at index: Int) {
        let cell = plan.sites[index].cell
        guard let overflow = plan.overflow(cell), overflow != .refuseNew else { return }
        let contents = node(index)?.router.encryption.contents(of: send) ?? []
        let letters = contents.compactMap { QueueMessageContent(encoded: $0) }
        let rules = letters.compactMap { letter -> String? in
            guard letter.text("ERROR_CODE") == "RESOURCE_LIMIT_EXCEEDED",
                letter.text("EXHAUSTED_RETRY_CONDITION") == nil
            else { return nil }
            return letter.text("RULE_ARN")
        }
        // One write contains the letters of one target.
        if let rule = rules.first { checkOverflow(of: rule, by: rules.count, at: index) }
    }

    /// Checks a queue that evicts deliveries against the store of its node: the queue must have been full, so that as
    /// many deliveries remain as may wait.
    func checkOverflow(of rule: String, by count: Int, at index: Int) {
        guard let state = node(index)?.router.catalog.state else { return }
        let revisions = machines[index].store.held(leaving: false).filter { state.revision($0.key)?.ruleARN == rule }
        let held = revisions.values.reduce(BacklogSize.zero) {
            BacklogSize(count: max($0.count, $1.count), bytes: max($0.bytes, $1.bytes))
        }
        let isEnough: Bool
        if let limit = plan.byteLimit(plan.sites[index].cell) {
            // Deliveries beyond the limit are evicted, the last one as a whole. No event is smaller than 200 bytes.
            isEnough = held.bytes > limit + UInt64(count - 1) * 200
        } else {
            isEnough = held.count >= UInt64(CellPlan.queueLimit + count)
        }
        guard !isEnough else { return }
        let name = machines[index].name
        let queue = "a queue of \(held.count), \(held.bytes) bytes"
        record.found("\(name) evicted \(count) deliveries of \(rule) from \(queue)")
    }

    /// The route of a rule by its ARN.
    static func route(ofRule arn: String) -> Route? {
        arn.split(separator: "/").last.flatMap { Route(rawValue: String($0)) }
    }

    /// Checks whether the reason for which a delivery ended was true.
    func check(_ code: String, _ event: ForwardingRecord.Event, _ route: Route, endedAt site: Int) {
        let name = "\(record.name(event)) by way of \(route)"
        switch code {
        case "NO_PERMISSIONS":
            let bus = route.destination(from: event.cell, in: plan)
            // All cells between which the wanderer moves have its policy.
            let number = CellPlan.number(of: bus.account)
            let receivers = number == plan.wanderer ? plan.hosts.flatMap(sites) : sites(of: number)
            let isAllowed = receivers.allSatisfy { receiver in
                let pair = PolicyHistory.Pair(site: receiver, sender: event.cell, statement: route.statement)
                return history.isAllowed(pair, from: record.putTime(of: event), to: world.time)
            }
            if isAllowed { record.found("\(name) was refused although the policy allows it") }
        case "RESOURCE_LIMIT_EXCEEDED":
            // The number of deliveries was checked when they were evicted.
            let overflow = plan.overflow(plan.sites[site].cell)
            if overflow == nil || overflow == .refuseNew {
                record.found("\(name) was evicted from a queue that evicts nothing")
            }
        default:
            record.found("\(name) ended with \(code)")
        }
    }

    /// The event in a body that ends with `"cell":1,"number":23}}`.
    static func event(in body: [UInt8]) -> ForwardingRecord.Event? {
        guard body.suffix(2).elementsEqual("}}".utf8) else { return nil }
        let parts = body.suffix(48).dropLast(2).split { $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: ",") }.suffix(4)
        let texts = parts.map { String(decoding: $0, as: UTF8.self) }
        guard texts.count == 4, texts[0] == "\"cell\"", texts[2] == "\"number\"", let cell = Int(texts[1]),
            let number = Int(texts[3])
        else { return nil }
        return ForwardingRecord.Event(cell: cell, number: number)
    }
}
