import Cluster
import EventModel
import Membership
import PeerProtocol
import Queues
import Router
import SansIO

@testable import Simulation

/// Simulates a centre and two edges on slow lines, which the seed draws.
///
/// Cell 0 is the centre and relays. Each way gets one large event, and small ones while that is under way.
final class SlowLinkRun {
    /// What a run has found.
    struct Report: Sendable, Equatable {
        /// The lines of the edges.
        var lines: [SimulatedLine.Shape] = []
        /// For each line, the bytes that it carried in hundredths of the size of its events.
        var percentages: [Int] = []
        /// For each way, the time in which three of four small events arrived.
        var delays: [Duration] = []
        /// What is wrong.
        var violations: [String] = []
    }

    private struct Way {
        let from: Int
        let to: Int
        /// Whether the target is a queue, and not a bus.
        let isDirect: Bool
    }

    private struct Event {
        let way: Int
        let putAt: Int64
        var bytes: Int = 0
        var arrivals: [Int64] = []
    }

    private let world: World
    private let directory: StaticDirectory = StaticDirectory()
    private let isHardest: Bool
    private var generator: SeededGenerator
    private var machines: [Machine] = []
    private var lines: [SimulatedLine] = []
    /// The first event of each way opens it, and the second is its large one.
    private var events: [Event] = []

    /// To the centre, over an uplink, through a tunnel, and to a queue of another cell.
    private static let ways: [Way] = [
        Way(from: 1, to: 0, isDirect: false), Way(from: 0, to: 1, isDirect: false),
        Way(from: 1, to: 2, isDirect: false), Way(from: 2, to: 0, isDirect: true),
    ]
    private static let smallEvents: Int = 12
    /// Leaves room for the envelope in a message of 1 MB.
    private static let largestDetail: Int = (1 << 20) - 1_024

    /// Prepares the world. With `isHardest`, lines and events are at the limits of their ranges.
    init(seed: UInt64, isHardest: Bool = false) {
        world = World(seed: seed)
        generator = world.generator(for: "slow links")
        self.isHardest = isHardest
    }

    /// Runs the simulation.
    func run() -> Report {
        defer { world.end() }
        let authority = SimulatedAuthority(world: world, trustDomain: ForwardingWorkload.trustDomain)
        for cell in 0...2 { addMachine(cell, authority) }
        world.run(for: .seconds(1))
        for cell in 0...2 { configure(cell) }
        world.run(for: .seconds(60))
        // The delays below are those of an open way. Opening a tunnel takes several round trips over both lines.
        for way in Self.ways.indices { put(0, on: way) }
        while events.contains(where: \.arrivals.isEmpty), world.time < 600_000_000 { advance(seconds: 2) }
        let (began, before) = (world.time, lines.map(\.bytes))
        for way in Self.ways.indices {
            put(isHardest ? Self.largestDetail : min(Self.largestDetail, 20_000 << generator.below(7)), on: way)
        }
        for _ in 0..<Self.smallEvents {
            advance(seconds: 10)
            for way in Self.ways.indices { put(generator.below(300), on: way) }
        }
        // The busiest line carries 2 MB in one direction, which takes 18 minutes at the lowest rate.
        while events.contains(where: \.arrivals.isEmpty), world.time - began < 3_600_000_000 { advance(seconds: 10) }
        // Repeats would still be on their way.
        advance(seconds: 120)
        return report(sent: zip(lines, before).map { $0.bytes - $1 }, seconds: Int((world.time - began) / 1_000_000))
    }

    private func report(sent: [Int], seconds: Int) -> Report {
        var report = Report(lines: lines.map(\.shape))
        for (number, event) in events.enumerated() where event.arrivals.count != 1 {
            report.violations.append("event \(number) of way \(event.way) arrived \(event.arrivals.count) times")
        }
        for (index, bytes) in sent.enumerated() {
            let own = events.filter { [Self.ways[$0.way].from, Self.ways[$0.way].to].contains(index + 1) }
            let size = max(1, own.reduce(0) { $0 + $1.bytes })
            report.percentages.append(bytes * 100 / size)
            // Each event has its claims and its verdict, and pings take their share of the time.
            let overhead: Int = own.count * 700 + seconds * 100
            if bytes - overhead > size * 115 / 100 {
                report.violations.append("line \(index + 1) carried \(bytes) bytes for events of \(size)")
            }
        }
        for (index, way) in Self.ways.enumerated() {
            let delays = events.filter { $0.way == index }.dropFirst(2).map {
                ($0.arrivals.first ?? world.time) - $0.putAt
            }
            let delay = Duration.microseconds(delays.sorted()[delays.count * 3 / 4 - 1])
            report.delays.append(delay)
            let crossed = [way.from, way.to].filter { $0 > 0 }.map { lines[$0 - 1].shape }
            let roundTrips: Duration = crossed.map(\.roundTrip).reduce(.zero, +)
            if delay > Duration.seconds(20 * crossed.count) + roundTrips * 5 {
                report.violations.append("small events of way \(index) waited for \(delay)")
            }
        }
        return report
    }

    private static func queue(_ cell: Int) -> QueueKey {
        QueueKey(region: CellPlan.region, account: CellPlan.account(cell), name: "received")
    }

    private func router(_ cell: Int) -> EventRouter? { (machines[cell].node as? ForwardingNode)?.router }

    private func drawLine() -> SimulatedLine.Shape {
        guard !isHardest else { return SimulatedLine.Shape(kilobitsPerSecond: 16, roundTrip: .seconds(4), loss: 0.05) }
        return SimulatedLine.Shape(
            kilobitsPerSecond: 16 << generator.below(6),
            roundTrip: .milliseconds(20 + generator.below(3_981)),
            loss: Double(generator.below(6)) / 100
        )
    }

    private func addMachine(_ cell: Int, _ authority: SimulatedAuthority) {
        let machine = world.addCell(cell, name: "c\(cell)")
        machines.append(machine)
        var plan = ForwardingNode.Plan(hosting: [CellPlan.account(cell)], trustDomain: ForwardingWorkload.trustDomain)
        (plan.tunnels, plan.tellsAccounts, plan.relay.isEnabled) = (authority, true, cell == 0)
        plan.terms = UplinkTerms(isMetered: cell > 0 && generator.chance(0.5))
        if cell > 0 {
            plan.uplinks = [machines[0].peerAddress]
            lines.append(world.network.setLine(drawLine(), of: machine))
        }
        machine.boot = { [directory, plan] in ForwardingNode($0, plan, directory: directory) }
        machine.start()
    }

    private func configure(_ cell: Int) {
        guard let router = router(cell) else { return }
        let (bus, queue) = (CellPlan.bus(cell), Self.queue(cell))
        let policy = DeliveryAuthorizer.openPolicy
        router.queues.create(queue, attributes: [QueueAttribute("Policy", policy)], tags: []) { _ in }
        for (index, way) in Self.ways.enumerated() where way.from == cell || way.to == cell {
            let isLast = way.to == cell || way.isDirect
            let target = isLast ? Self.queue(way.to).description : CellPlan.bus(way.to).arn
            if way.to == cell {
                let sender = CellPlan.account(way.from).description
                router.putStatement(PermissionStatement(sid: "s\(index)", principal: sender), on: bus) { _ in }
            }
            bus.putRule("way\(index)", #"{"source":["way\#(index)"]}"#, to: target, on: router)
            world.run(for: .milliseconds(100))
        }
    }

    private func put(_ bytes: Int, on way: Int) {
        let cell = Self.ways[way].from
        let detail = #"{"number":\#(events.count),"text":"\#(String(repeating: "x", count: bytes))"}"#
        events.append(Event(way: way, putAt: world.time))
        let entry = PutEventsEntry(source: "way\(way)", detailType: "T", detail: Array(detail.utf8), bus: nil)
        router(cell)?.putEvents([entry], by: machines[cell].putter(of: cell)) { _ in }
    }

    private func advance(seconds: Int) {
        for _ in 0..<seconds / 2 {
            for cell in 0...2 { consume(cell) }
            world.run(for: .seconds(2))
        }
    }

    private func consume(_ cell: Int) {
        let request = QueueReceive(limit: 10, visibilityTimeout: .seconds(43_000), wait: .zero)
        router(cell)?.queues.receive(request, from: Self.queue(cell)) { [self] result in
            for body in ((try? result.get()) ?? []).map(\.content.body) {
                let detail = (try? JSONValue(parsing: body))?.object?["detail"]
                guard let number = detail?.object?["number"]?.integer else { continue }
                events[number].bytes = body.count
                events[number].arrivals.append(world.time)
            }
        }
    }
}
