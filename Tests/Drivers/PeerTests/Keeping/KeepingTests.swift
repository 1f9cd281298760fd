import AWSWire
import AccountMigration
import Assembly
import EventModel
import Router
import SansIO
import Simulation
import TestSupport
import Testing

/// No default deletes an acknowledged event, and no account is refused for the data of another while it is within its reserve.
///
/// `BUSBAR_KEEPING_SEEDS` sets the number of seeds, and `BUSBAR_KEEPING_REPLAY` names the only one to run.
@Suite struct KeepingTests {
    private static let seeds: [Int] =
        TestScale.variable("BUSBAR_KEEPING_REPLAY").map { [$0] }
        ?? Array(1...TestScale.count(3, long: 40, variable: "BUSBAR_KEEPING_SEEDS"))

    @Test(arguments: seeds) func everyAcknowledgedEventArrivesInTheEnd(seed: Int) throws {
        let run = try KeepingRun(seed: UInt64(seed))
        defer { run.scene.peers.world.end() }
        run.drawTroubles()
        #expect(run.finish() == [], "BUSBAR_KEEPING_REPLAY=\(seed):\n\(run.steps.joined(separator: "\n"))")
    }

    @Test func theCheckFindsWhatIsLostWithoutKeeping() throws {
        let run = try KeepingRun(seed: 1)
        defer { run.scene.peers.world.end() }
        try run.scene.must("inspect:SetLetterKeeping", "'enabled':false", by: run.scene.mover)
        run.publish()
        run.scene.run(.seconds(1))
        run.pass(days: 30, isDown: true)
        let faults = run.finish(rounds: 1)
        #expect(faults.contains { $0.contains("never reached") } && faults.contains { $0.contains("schedule") })
    }
}

/// Draws troubles, and keeps the books of the tenants.
private final class KeepingRun {
    enum Trouble: CaseIterable {
        case failingQueue, failingSubscriber, pause, suspension, flood, filledDisk, crash, outage, move, days, months
        case consumption, redrive, typo, repair
    }

    let scene: KeepingScene
    private var dice: SeededGenerator
    private let began: Timestamp
    private(set) var steps: [String] = []
    private var faults: [String] = []
    private var count = 0
    /// The numbers of the acknowledged events, and of those that a consumer has got.
    private var owed: [KeepingScene.Sink: Set<Int>] = [:]
    private var arrived: [KeepingScene.Sink: Set<Int>] = [:]
    /// The events that may be stored, whether or not they were acknowledged.
    private var offered: [Int: (flow: KeepingScene.Flow, bytes: Int)] = [:]
    private var archived = 0
    /// The times of the schedule that a consumer has got, or that a redriven letter has named.
    private var periods: [ClosedRange<Timestamp>] = []

    init(seed: UInt64) throws {
        dice = SeededGenerator(seed: seed)
        scene = try KeepingScene(seed: seed)
        began = scene.peers.world.now
    }

    private func pick<Element>(_ elements: [Element]) -> Element { elements[dice.below(elements.count)] }

    /// Every trouble happens at least once.
    func drawTroubles() {
        let troubles = Trouble.allCases + (0..<10).map { _ in pick(Trouble.allCases) }
        for trouble in troubles.shuffled(using: &dice) {
            publish()
            scene.run(.milliseconds(pick([1, 3, 20, 500])))
            steps.append(
                "\(scene.peers.world.elapsed.components.seconds) s, event \(count): \(trouble) \(cause(trouble))"
            )
            scene.run(.milliseconds(pick([10, 1_000, 5_000, 20_000])))
        }
    }

    /// Returns where the trouble is.
    private func cause(_ trouble: Trouble) -> String {
        let (cell, sink, subscription) = (dice.below(3), pick(scene.sinks), pick(scene.subscriptions))
        let machine = scene.peers.machines[cell]
        switch trouble {
        case .failingQueue: return "\(sink) \(scene.admit(false, to: sink))"
        case .failingSubscriber: return "\(subscription.subscriber) \(scene.admit(false, to: subscription))"
        case .pause: return "\(subscription.subscriber) \(scene.setPaused(true, subscription))"
        case .suspension: scene.node(2)?.router.suspend(scene.stranger, reason: "unpaid") { _ in }
        case .flood: return flood(pick(scene.flows.filter { $0.account != scene.idle }))
        case .filledDisk, .crash, .outage:
            if trouble == .filledDisk { scene.filledDisks.insert(cell) } else { machine.cutPower() }
            if trouble == .crash { machine.start() }
            return "cell \(cell)"
        case .move:
            guard let from = scene.cell(of: scene.mover) else { break }
            do { try scene.node(from)?.parts.moves.move(scene.mover, to: "c\(1 - from)") } catch { return "\(error)" }
            return "from cell \(from)"
        case .days, .months:
            return pass(days: trouble == .days ? 1 + dice.below(5) : 30 + dice.below(90), isDown: cell == 0)
        case .consumption:
            consume(sink)
            return "\(sink)"
        case .redrive: return "\(sink.account) \(scene.redrive(as: sink.account).count)"
        case .typo: put(KeepingScene.Flow(account: sink.account, bus: "typo", sinks: [sink]), bytes: 10)
        case .repair: repairCells()
        }
        return ""
    }

    func publish() {
        for flow in scene.flows { put(flow, bytes: dice.below(500)) }
    }

    /// Puts large events until the bus refuses one.
    private func flood(_ flow: KeepingScene.Flow) -> String {
        repairCells()
        for number in 0..<KeepingScene.diskBytes / 200_000 {
            var isTaken = false
            put(flow, bytes: 200_000) { isTaken = true }
            scene.run(.milliseconds(300))
            guard isTaken else { return "\(flow.bus): \(number) events" }
        }
        return "\(flow.bus): never refused"
    }

    @discardableResult func pass(days: Int, isDown: Bool) -> String {
        let machines = scene.peers.machines.filter(\.isUp)
        for machine in machines { if isDown { machine.cutPower() } else { machine.pause() } }
        scene.peers.run(.seconds(days * 86_400))
        for machine in machines { if isDown { machine.start() } else { machine.resume() } }
        scene.run(.seconds(130))
        return "\(days) days\(isDown ? " without power" : "")"
    }

    private func put(_ flow: KeepingScene.Flow, bytes: Int, onSuccess: @escaping () -> Void = {}) {
        count += 1
        let (number, isSmall) = (count, bytes < 1_000)
        let entry: JSONObject = [
            "EventBusName": .string(flow.bus), "Source": "shop", "DetailType": isSmall ? "small" : "large",
            "Detail": .string(#"{"n":\#(number),"p":"\#(String(repeating: "x", count: bytes))"}"#),
        ]
        offered[number] = (flow, bytes + 1_000)
        let cell = scene.cell(of: flow.account)
        let isEntitled =
            cell.map { !scene.filledDisks.contains($0) && use(of: flow.account) < scene.reserve(in: $0) } == true
        scene.send("events:PutEvents", ["Entries": .array([.object(entry)])], by: flow.account) { [self] result in
            if case .success(let output) = result, output?["FailedEntryCount"] == 0 {
                for sink in flow.sinks { owed[sink, default: []].insert(number) }
                if flow.bus == "own", isSmall { archived += 1 }
                return onSuccess()
            }
            offered[number] = nil
            guard isEntitled, flow.bus != "typo", let cell, scene.cell(of: flow.account) == cell,
                !scene.filledDisks.contains(cell)
            else { return }
            faults.append("event \(number) of \(flow.account) was refused within its reserve: \(result)")
        }
    }

    /// At least the bytes that an account stores: a crash can leave a second copy of an event.
    private func use(of account: AccountID) -> Int {
        offered.reduce(0) { sum, event in
            let (number, (flow, bytes)) = event
            let copies = flow.sinks.count {
                (flow.account == account || $0.account == account)
                    && (bytes > 2_000 || arrived[$0]?.contains(number) != true)
            }
            return sum + 2 * copies * bytes
        }
    }

    private func consume(_ sink: KeepingScene.Sink) {
        for event in scene.consume(sink) {
            if let number = event["detail"]?.object?["n"]?.integer { arrived[sink, default: []].insert(number) }
            guard sink == scene.ticks, let last = event["time"]?.string.flatMap({ Timestamp(rfc3339: $0) }) else {
                continue
            }
            let first = event["detail"]?.object?["missed"]?.object?["from"]?.string.flatMap { Timestamp(rfc3339: $0) }
            periods.append((first ?? last)...last)
        }
    }

    private func repairCells() {
        scene.filledDisks = []
        for machine in scene.peers.machines { machine.start() }
        scene.run(.seconds(2))
    }

    /// Repairs everything, lets the tenants consume and redrive on the same small disks, and returns what is wrong.
    func finish(rounds: Int = 20) -> [String] {
        let end = scene.peers.world.now
        repairCells()
        scene.node(2)?.router.resume(scene.stranger) { _ in }
        var obstacles: [String] = []
        for round in 0..<rounds where round == 0 || !losses(until: end).isEmpty {
            scene.run(.seconds(round == 0 ? 5 : 65))
            for sink in scene.sinks { scene.admit(true, to: sink) }
            for subscription in scene.subscriptions {
                scene.admit(true, to: subscription)
                scene.setPaused(false, subscription)
            }
            obstacles = scene.accounts.flatMap(scene.redrive)
            scene.run(.seconds(2))
            for sink in scene.sinks + [scene.ticks] { consume(sink) }
        }
        #expect(owed.count == scene.sinks.count, "every queue was owed an event")
        let losses = losses(until: end)
        return faults + losses + (losses.isEmpty ? [] : obstacles)
    }

    private func losses(until end: Timestamp) -> [String] {
        var losses: [String] = scene.sinks.compactMap { sink in
            let lost = owed[sink, default: []].subtracting(arrived[sink] ?? [])
            return lost.isEmpty ? nil : "the events \(lost.sorted()) never reached \(sink)"
        }
        let day: Int64 = 86_400_000
        let noons = stride(from: began.milliseconds / day * day + day / 2, to: end.milliseconds, by: Int(day))
            .map { Timestamp(milliseconds: $0) }
        let missed = noons.filter { noon in noon > began && !periods.contains { $0.contains(noon) } }
        if let first = missed.first {
            losses.append("the schedule has lost \(missed.count) occurrences, from \(CivilTime(first).iso8601)")
        }
        let inArchive = scene.output("events:DescribeArchive", "'ArchiveName':'all'", by: scene.mover)?["EventCount"]?
            .integer
        if inArchive ?? 0 < archived { losses.append("the archive has \(inArchive ?? 0) of \(archived) events") }
        return losses
    }
}
