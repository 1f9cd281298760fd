import Cluster
import EventModel
import Membership
import PeerProtocol
import Queues
import Router
import SansIO

@testable import Simulation

/// Simulates what happens to an edge's machine while events wait at both ends of its link, and checks that all of them arrive.
///
/// Cell 0 is the centre, and cell 1 is the edge. Each forwards its own events to the other's bus, whose rule puts them into a queue.
/// The centre also sends them directly to a second queue of the edge.
final class EdgeLife {
    /// What happens while the link is down.
    enum Episode: CaseIterable, Sendable {
        /// The edge boots with a clock that is behind, as far as 1970, and reboots with the right time.
        case bootsBehind
        /// The clock is corrected while the edge runs, and the power fails seconds later.
        case correctedBeforePowerFailure
        /// The edge boots with a clock that is far ahead, which then comes back.
        case bootsAhead
        /// The machine is replaced, and its resources are created in a random order after its uplink has opened.
        case replaced
        /// The edge is away for longer than the centre's own retention, and the centre restarts.
        case away
    }

    private let world: World
    private let machines: [Machine]
    private let directory: StaticDirectory = StaticDirectory()
    private let isProtected: Bool
    private var generator: SeededGenerator
    private var lastNumber: Int = 0
    /// The acknowledged events that each queue still has to get.
    private var expected: [QueueKey: Set<Int>] = [:]
    /// How many events have reached a queue.
    private(set) var arrived: Int = 0

    private static let retentionHours: Int = 336
    private static let day: Int = 86_400

    /// Prepares the world. Without `isProtected`, the edge has the settings of a core cell, which proves that losses are found.
    init(seed: UInt64, isProtected: Bool = true) {
        let world = World(seed: seed)
        world.network.conditions = LinkConditions(delay: .wan)
        (self.world, self.isProtected, generator) = (world, isProtected, world.generator(for: "edge life"))
        machines = [world.addCell(0, name: "centre"), world.addCell(1, name: "edge")]
        for cell in 0...1 { machines[cell].boot = { [unowned self] in boot($0, cell) } }
        directory.routes[CellPlan.account(0)] = centre.route
    }

    private var centre: Machine { machines[0] }
    private var edge: Machine { machines[1] }

    private static func queue(_ cell: Int, _ name: String) -> QueueKey {
        QueueKey(region: CellPlan.region, account: CellPlan.account(cell), name: name)
    }

    private func boot(_ machine: Machine, _ cell: Int) -> ForwardingNode {
        var plan = ForwardingNode.Plan(hosting: [CellPlan.account(cell)], trustDomain: ForwardingWorkload.trustDomain)
        if cell == 1 { plan.uplinks = [centre.peerAddress] }
        if cell == 1, isProtected {
            plan.router.peers?.isEdge = true
            plan.router.peers?.retention = .seconds(Self.retentionHours * 3_600)
        }
        plan.terms = UplinkTerms()
        return ForwardingNode(machine, plan, directory: directory)
    }

    private func router(_ cell: Int) -> EventRouter? { (machines[cell].node as? ForwardingNode)?.router }

    /// Runs the episodes in a random order, and returns the violations.
    func run(_ episodes: [Episode] = Episode.allCases) -> [String] {
        defer { world.end() }
        for machine in machines { machine.start() }
        wait(2...2)
        if isProtected {
            router(0)?.context.edgeRetentions.note(hours: Self.retentionHours, of: [CellPlan.account(1)])
        }
        for cell in 0...1 { setUp(cell, pauses: 1...1) }
        return episodes.shuffled(using: &generator).flatMap { episode in
            world.network.part([centre], [edge])
            put(on: 0)
            play(episode)
            world.network.heal([centre], [edge])
            return awaitArrivals().map { "\(episode): \($0)" }
        }
    }

    private func play(_ episode: Episode) {
        switch episode {
        case .bootsBehind:
            reboot(offset: lag())
            put(on: 1)
            reboot(offset: .zero)
        case .correctedBeforePowerFailure:
            reboot(offset: lag())
            put(on: 1)
            edge.clockOffset = .zero
            wait(0...5)
            reboot(offset: .zero)
        case .bootsAhead:
            put(on: 1)
            let mostDays = generator.chance(0.5) ? 300 : 20_000
            reboot(offset: .seconds(draw(15 * Self.day...mostDays * Self.day)))
            put(on: 1)
            wait(1...300)
            if generator.chance(0.5) { reboot(offset: .zero) } else { edge.clockOffset = .zero }
        case .replaced:
            edge.replace()
            wait(5...600)
            world.network.heal([centre], [edge])
            edge.start()
            wait(15...120)
            setUp(1, pauses: 1...45)
        case .away:
            put(on: 1)
            wait(60...600)
            // Machines that do not run cost the simulation no time. The uptime of a paused one goes on.
            edge.pause()
            centre.cutPower()
            wait(Self.day...10 * Self.day)
            centre.start()
            wait(60...600)
            edge.resume()
        }
    }

    private func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &generator) }

    private func wait(_ seconds: ClosedRange<Int>) { world.run(for: .seconds(draw(seconds))) }

    /// The offset of a clock that shows 1970, or is days behind.
    private func lag() -> Duration {
        generator.chance(0.3) ? Timestamp.zero - world.now : .seconds(-draw(2 * Self.day...400 * Self.day))
    }

    private func reboot(offset: Duration) {
        edge.cutPower()
        wait(1...90)
        edge.clockOffset = offset
        edge.start()
        wait(2...2)
    }
}

/// The operator, the producers and the consumers.
extension EdgeLife {
    private func setUp(_ cell: Int, pauses: ClosedRange<Int>) {
        guard let router = router(cell) else { return }
        let (bus, other) = (CellPlan.bus(cell), CellPlan.bus(1 - cell))
        let (inbox, direct) = (Self.queue(cell, "inbox"), Self.queue(1, "direct"))
        let policy =
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}"#
        let from = { (source: BusAddress) in #"{"account":["\#(source.account)"]}"# }
        var steps: [() -> Void] = [
            { router.putStatement(PermissionStatement(sid: "s", principal: "\(other.account)"), on: bus) { _ in } },
            { router.queues.create(inbox, attributes: [], tags: []) { _ in } },
            { bus.putRule("in", from(other), to: CellPlan.queueARN(cell, inbox.name), on: router) },
            { bus.putRule("out", from(bus), to: other.arn, on: router) },
        ]
        if cell == 0 {
            steps.append { bus.putRule("direct", from(bus), to: CellPlan.queueARN(1, direct.name), on: router) }
        } else {
            steps.append {
                router.queues.create(direct, attributes: [QueueAttribute("Policy", policy)], tags: []) { _ in }
            }
        }
        for step in steps.shuffled(using: &generator) {
            step()
            wait(pauses)
        }
    }

    private func put(on cell: Int) {
        let numbers = lastNumber + 1...lastNumber + 10
        lastNumber = numbers.upperBound
        let entries = numbers.map {
            PutEventsEntry(source: "simulation", detailType: "T", detail: Array(#"{"n":\#($0)}"#.utf8))
        }
        let queues = [Self.queue(1 - cell, "inbox")] + (cell == 0 ? [Self.queue(1, "direct")] : [])
        router(cell)?.putEvents(entries, by: machines[cell].putter(of: cell)) { [self] result in
            for (number, entry) in zip(numbers, (try? result.get()) ?? []) {
                guard case .accepted = entry else { continue }
                for queue in queues { expected[queue, default: []].insert(number) }
            }
        }
        wait(1...30)
    }

    /// Consumes for up to half an hour, and returns a line for each queue that lacks events then.
    private func awaitArrivals() -> [String] {
        defer { expected = [:] }
        let queues = [(0, "inbox"), (1, "inbox"), (1, "direct")].map { (cell: $0, key: Self.queue($0, $1)) }
        for _ in 0..<180 where expected.values.contains(where: { !$0.isEmpty }) {
            for queue in queues { receive(from: queue.key, on: queue.cell) }
            wait(10...10)
        }
        return queues.compactMap { queue in
            guard let missing = expected[queue.key], !missing.isEmpty else { return nil }
            return "\(missing.count) events have not reached \(queue.key.name) of the \(machines[queue.cell].name)"
        }
    }

    private func receive(from queue: QueueKey, on cell: Int) {
        let request = QueueReceive(limit: 10, visibilityTimeout: .seconds(30), wait: .zero)
        _ = router(cell)?.queues.receive(request, from: queue) { [self] result in
            guard case .success(let messages) = result, !messages.isEmpty else { return }
            for message in messages {
                let number = (try? JSONValue(parsing: message.content.body))?.object?["detail"]?.object?["n"]?.integer
                if let number, expected[queue]?.remove(number) != nil { arrived += 1 }
            }
            router(cell)?.queues.delete(messages.map(\.key), from: queue) { _ in }
        }
    }
}
