import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// Queues with resident messages against the store in memory, which never crashes or fails.
@Suite("ResidentModelTests")
struct ResidentModelTests {
    enum Setting: CaseIterable {
        case roomy, littleMemory, shortStay, tinyJournal, cell

        func apply(to configuration: inout EmbeddedStoreConfiguration) {
            configuration.residentMilliseconds = self == .shortStay ? 3 : 3_600_000
            if self == .littleMemory { configuration.residentBytes = 64_000 }
            if self == .tinyJournal { configuration.journalSegmentBytes = 1 << 16 }
            configuration.journalLimitBytes = configuration.journalSegmentBytes * (self == .tinyJournal ? 8 : 64)
        }
    }

    @Test(arguments: Setting.allCases, 0..<TestScale.count(1, long: 8, variable: "STORE_TEST_RUNS"))
    func crashesAndFailedWritesChangeNothing(setting: Setting, seed: Int) throws {
        let run = try ResidentRun(setting, seed: UInt64(seed * 8 + (Setting.allCases.firstIndex(of: setting) ?? 0)))
        for _ in 0..<400 { try run.step() }
        try run.crash()
        for queue: UInt64 in 1...3 { try run.compare { try $0.messages(queue, limit: 10_000) } }
        #expect(run.residentSends > 20)
    }
}

private final class ResidentRun {
    private let setting: ResidentModelTests.Setting
    private let faults = FaultInjector()
    private let log = RecordedLog()
    private let model: StoreUnderTest
    private var test: StoreUnderTest
    private var generator: SeededGenerator
    private var now: Int64 = 0
    private var sizes: [UInt64: [UInt64]] = [:]
    private var received: [UInt64: [MessageDeletion]] = [:]
    private var sent: [MessageKey] = []
    private(set) var residentSends = 0

    init(_ setting: ResidentModelTests.Setting, seed: UInt64) throws {
        self.setting = setting
        generator = SeededGenerator(seed: seed)
        model = try StoreUnderTest(.memory)
        test = model
        try open(TestDirectory())
    }

    /// The store's threads must end before the log does.
    deinit { test.abandon() }

    private func open(_ directory: TestDirectory) throws {
        test = try StoreUnderTest(
            directory: directory,
            files: faults.files,
            changes: setting == .cell ? log.makeQueue() : nil,
            change: setting.apply
        )
        log.mark(at: .at(now), format: StoreMark.oldestMemberFormat)
        sizes = [:]
        test.store.onQueueSize = { [unowned self] in sizes[$0] = [$1.count, $1.bytes] }
        // Deliveries to rows may lack their notes. None is repeated here, so the store alone must restore every message.
        for record in try test.recover().records {
            test.store.resolve(record.targets.map { DeliveryRef(event: record.sequence, target: $0) })
        }
    }

    /// In a cell, a new member takes over that has only the log.
    func crash() throws {
        test.abandon()
        guard setting == .cell else { return try open(test.directory) }
        let standby = try StandbyUnderTest(log, change: setting.apply)
        try standby.follow()
        standby.store.close()
        try open(standby.directory)
    }

    private func pick(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &generator) }

    @discardableResult
    func compare<Value: Equatable>(_ operation: (StoreUnderTest) throws -> Value) throws -> Value {
        let (found, expected) = (try operation(test), try operation(model))
        try #require(found == expected, "at \(now)")
        return found
    }

    func step() throws {
        now += 1
        let queue = UInt64(pick(1...2))
        switch pick(0...99) {
        case 0..<14: try deliver()
        case 14..<22: try carry()
        case 22..<56: try receive(queue)
        case 56..<80:
            var deletions = (received.removeValue(forKey: queue) ?? []).filter { _ in pick(0...9) > 0 }
            deletions += sent.suffix(pick(0...1)).map { MessageDeletion(key: $0, receipt: now % 2 == 0 ? 1 : nil) }
            deletions.shuffle(using: &generator)
            try compare { try $0.delete(queue, deletions, now: now) }
        case 80..<83:
            guard let key = received[queue]?.first?.key ?? sent.last else { return }
            let time = now + Int64(pick(0...9))
            try compare { try $0.changeVisibility(queue, key, now: now, visibleAt: time) }
        case 83..<90:
            try compare { try $0.counts(queue, now: now) }
            let all = try model.messages(queue, limit: 10_000)
            #expect(sizes[queue] ?? [0, 0] == [all.count, all.reduce(0) { $0 + $1.content.count }].map(UInt64.init))
        case 90, 91: try compare { try $0.expireMessages(queue, before: now - 8) }
        case 92: try compare { try $0.moveMessages(queue, before: now - 4, to: 3, now: now) }
        case 93: try compare { try $0.messages(queue) }
        case 94: for store in [test, model] { try store.purge(queue) }
        case 95, 96: if setting != .cell { try failWrite(queue) }
        case 97:
            test.close()
            try crash()
        default: try crash()
        }
    }

    private func receive(_ queue: UInt64) throws {
        let (limit, end) = (pick(0...8), now + Int64(pick(0...60)))
        let redrive = pick(0...3) == 0 ? QueueRedrive(maxReceiveCount: 1, deadLetterQueue: 2) : nil
        var receipt = try test.receive(queue, now: now, limit: limit, hiddenUntil: end, redrive: redrive)
        for index in receipt.messages.indices { receipt.messages[index].isDecrypted = false }
        var expected = try model.receive(queue, now: now, limit: limit, hiddenUntil: end, redrive: redrive)
        if receipt.messages.count == limit, receipt.nextVisibleAt != nil {
            // A full receive may name the time only if nothing else is left.
            let others = try model.messages(queue, limit: 10_000).filter {
                !receipt.messages.map(\.key).contains($0.key)
            }
            let times = others.map(\.visibleAt) + [.at(end)]
            try #require(others.allSatisfy { $0.visibleAt > .at(now) }, "at \(now)")
            expected.nextVisibleAt = times.min()
        }
        try #require(receipt == expected, "at \(now)")
        received[queue, default: []] += receipt.messages.map {
            MessageDeletion(key: $0.key, receipt: now % 3 == 0 ? $0.receiveCount : nil)
        }
    }

    /// Two targets lead to the first queue, so its keys arrive out of order.
    private func deliver() throws {
        let records = (0..<pick(1...3)).map { _ in
            IntakeRecord.sample(pick(0...255), targets: [1, 2, 3], byteCount: pick(0...5_000))
        }
        let sequences = try test.append(records)
        for target: UInt64 in 1...3 {
            var send = QueueSend.delivering(records, sequences, target: target, to: target == 2 ? 2 : 1, at: now)
            switch pick(0...39) {
            case 0: send.isShortLived = false
            case 1: send.mayRepeat = true
            case 2: send.messages[0].visibleAt = .at(now + 5)
            case 3, 4: send.messages[0].content.reverse()
            case 5 where now > 300: send.messages[0].group = MessageGroup(number: 1, isOrdered: false)
            default: break
            }
            try compare { try $0.send(send) }
            sent += send.messages.map(\.key)
            if try test.residentCount(send.queue) > 0 { residentSends += 1 }
        }
    }

    /// Subscribers get bodies that the journal lacks, some of them long after other subscribers.
    private func carry() throws {
        for queue: UInt64 in 1...2 where pick(0...3) > 0 {
            let bodies = (0..<pick(1...3)).map { _ in noise(Int(now) / 16 + pick(0...3), 1_000) }
            var send = QueueSend.carrying(bodies, to: queue, in: test, at: now)
            switch pick(0...19) {
            case 0: send.isShortLived = false
            case 1, 2: send.messages[0].content = noise(1, pick(0...5_000))
            default: break
            }
            try compare { try $0.send(send) }
            sent += send.messages.map(\.key)
            if try test.residentCount(queue) > 0 { residentSends += 1 }
        }
    }

    /// A receive fails or changes nothing, and RocksDB is reopened.
    private func failWrite(_ queue: UInt64) throws {
        faults.set { $0.engineError = StoreError(.failed, "injected") }
        let receipt = try? test.receive(queue, now: now, hiddenUntil: now + 50)
        #expect(receipt?.messages.isEmpty ?? true)
        faults.set { $0.engineError = nil }
        try test.waitUntil { (try? test.configure([ConfigurationChange(key: "probe", value: [1])])) != nil }
    }
}
