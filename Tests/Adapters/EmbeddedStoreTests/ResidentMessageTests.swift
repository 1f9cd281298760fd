import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

@Suite("ResidentMessageTests")
struct ResidentMessageTests {
    /// Nothing spills and no note is written only because time passes.
    private static func patient(_ configuration: inout EmbeddedStoreConfiguration) {
        configuration.residentMilliseconds = 3_600_000
        configuration.lazySynchronisationMilliseconds = 3_600_000
    }

    @discardableResult
    private func deliver(_ count: Int, in test: StoreUnderTest, to queues: [UInt64] = [1]) throws -> [QueueMessage] {
        let records = (0..<count).map { IntakeRecord(acceptedAt: .at(1), event: noise($0, 3_000), targets: queues) }
        let sequences = try test.append(records)
        let sends = queues.map { QueueSend.delivering(records, sequences, target: $0, to: $0) }
        for send in sends { try test.send(send) }
        return sends[0].messages
    }

    @Test func aFullReceiveTellsWhetherItHasEmptiedTheQueue() throws {
        let test = try StoreUnderTest(change: Self.patient)
        try deliver(2, in: test)
        #expect(try test.receive(1, now: 5, limit: 1, hiddenUntil: 50).nextVisibleAt == nil)
        #expect(try test.receive(1, now: 6, limit: 1, hiddenUntil: 60).nextVisibleAt == .at(50))
    }

    @Test func aCrashKeepsContentsReceiptsAndDeletes() throws {
        let test = try StoreUnderTest(change: Self.patient)
        let messages = try deliver(3, in: test)
        _ = try test.receive(1, now: 5, limit: 2, hiddenUntil: 50)
        #expect(try test.delete(1, [messages[0].key]) == [true])
        let crashed = try test.crash().crash()
        #expect(try crashed.recover().records.isEmpty)
        #expect(try crashed.residentCount(1) == 2)
        #expect(try crashed.counts(1, now: 49) == QueueCounts(visible: 1, inFlight: 1, delayed: 0))
        let found = try crashed.receive(1, now: 50, hiddenUntil: 99).messages
        #expect(found.map(\.content) == messages[1...].map(\.content))
        #expect(found.map(\.receiveCount) == [2, 1])
        #expect(found.map(\.firstReceivedAt) == [.at(5), .at(50)])
    }

    @Test(arguments: [false, true], [false, true])
    func removedRowsStayRemovedAfterACrash(purges: Bool, isRetried: Bool) throws {
        let test = try StoreUnderTest(change: Self.patient)
        let records = (0..<10).map { IntakeRecord.sample($0, targets: [1, 2]) }
        var send = QueueSend.delivering(records, try test.append(records), target: 1, to: 1)
        send.isShortLived = false
        if isRetried {
            let parked = send.settling.map { ParkedDelivery.sample($0.event, $0.target, due: 1) }
            try test.park(parked)
            send = QueueSend(queue: 1, messages: send.messages, finishing: parked.map(\.pointer), durable: false)
        }
        try test.send(send)
        let keys = try test.receive(1, now: 5, limit: 10, hiddenUntil: 50).messages.map(\.key)
        #expect(try keys.count == 10 && test.residentCount(1) == 0)
        if purges { try test.purge(1) } else { _ = try test.delete(1, keys) }
        let crashed = try test.crash().crash()
        #expect(try crashed.recover().records.map(\.targets) == records.map { _ in [2] })
        #expect(try crashed.messages(1).isEmpty)
    }

    @Test func theRecordsOfRowsLeaveTheLog() throws {
        let test = try StoreUnderTest()
        let records = [IntakeRecord.sample(1, targets: [1])]
        var send = QueueSend.delivering(records, try test.append(records), target: 1, to: 1)
        send.isShortLived = false
        try test.send(send)
        try test.waitUntil {
            try test.configure([ConfigurationChange(key: "probe", value: [1])])
            return try test.residentLogBytes() == 0
        }
        #expect(try test.crash().recover().records.isEmpty)
    }

    @Test func fiveQueuesShareOneBodyAndTheLogShrinks() throws {
        let test = try StoreUnderTest { $0.residentMilliseconds = 3_600_000 }
        try deliver(1, in: test, to: [1, 2, 3, 4, 5])
        #expect((1..<500).contains(try test.residentLogBytes()))
        for queue: UInt64 in 1...5 {
            _ = try test.delete(queue, try test.receive(queue, now: 1, hiddenUntil: 9).messages.map(\.key))
        }
        try test.waitUntil {
            try test.configure([ConfigurationChange(key: "probe", value: [1])])
            return try test.residentLogBytes() == 0
        }
        #expect(try test.crash().recover().records.isEmpty)
    }

    /// A power failure, a repair and an earlier release all amount to this.
    @Test func withoutTheLogTheJournalRepeatsTheDeliveries() throws {
        let test = try StoreUnderTest(change: Self.patient)
        let messages = try deliver(2, in: test)
        _ = try test.delete(1, [messages[0].key])
        try test.inspect { $0.residents.log.removeRows(before: .max, in: $0.batch) }
        // An append writes the notes that wait.
        _ = try test.append([])
        #expect(try test.crash().recover().records.map(\.sequence) == [messages[1].key.major])
    }

    @Test func aDeliveryThatAnEarlierReleaseHasFinishedStaysFinished() throws {
        let test = try StoreUnderTest(change: Self.patient)
        let messages = try deliver(2, in: test)
        _ = try test.append([], settling: [messages[0].key.delivery])
        #expect(try test.crash().messages(1) == [messages[1]])
    }

    @Test func memoryIsBoundedWhenConsumersStop() throws {
        let test = try StoreUnderTest {
            Self.patient(&$0)
            $0.residentBytes = 100_000
        }
        for _ in 0..<20 {
            try deliver(2, in: test, to: Array(1...9))
            #expect(try test.inspect { $0.residents.memoryBytes } <= 100_000)
        }
        for queue: UInt64 in 1...9 { #expect(try test.messages(queue).count == 40) }
    }

    @Test func messagesSpillAfterTheirTimeAndAtTheClose() throws {
        let brief = try StoreUnderTest { $0.residentMilliseconds = 1 }
        try deliver(2, in: brief)
        try brief.waitUntil { try brief.inspect { $0.queues[1].count } == 2 }
        let test = try StoreUnderTest(change: Self.patient)
        try deliver(2, in: test)
        try test.reopen()
        #expect(try test.inspect { $0.queues[1].count } == 2)
    }

    @Test func aMessageOutlivesItsSegment() throws {
        let test = try StoreUnderTest(change: Self.patient)
        let messages = try deliver(1, in: test)
        for round in 0..<20 {
            let event = try test.append([.sample(round, targets: [9], byteCount: 200_000)])[0]
            test.store.resolve([DeliveryRef(event: event, target: 9)])
            try test.configure([ConfigurationChange(key: "probe", value: [1])])
            if round == 4 { #expect(try test.crash().messages(1) == messages) }
        }
        #expect(try test.residentCount(1) == 0)
        #expect(try test.crash().messages(1) == messages)
    }

    @Test func consumersGoOnWhileTheDiskIsFull() throws {
        let faults = FaultInjector()
        let test = try StoreUnderTest(files: faults.files) {
            Self.patient(&$0)
            $0.minimumFreeBytes = 1 << 30
        }
        let keys = try deliver(2, in: test).map(\.key)
        faults.set { $0.freeBytes = 1 << 29 }
        try test.waitUntil { test.store.statistics.isFull }
        #expect(try test.receive(1, now: 1, hiddenUntil: 9).messages.map(\.key) == keys)
        #expect(try test.delete(1, keys) == [true, true])
    }

    @Test func aConversionFindsEveryBody() throws {
        let test = try StoreUnderTest(change: Self.patient)
        try deliver(2, in: test)
        _ = try test.shard.wait { test.embedded?.plaintext(from: ConversionCursor(), completion: $0) }
        #expect(try test.residentLogBytes() == 0)
        #expect(try test.inspect { $0.queues[1].count } == 2)
    }

    @Test func recordsKeepTheirBytesAndSurviveNoise() {
        let buffer = RawBuffer(capacity: 0)
        let message = QueuedKey(queue: 4, key: MessageKey(major: 5, minor: 6))
        let tail = EventReference(segment: 8, offset: 9, count: 10, checksum: 11)
        [UInt8(12)].withUnsafeBytes {
            ResidentRecord.added(sentAt: .at(7), tail: tail, head: $0).append(for: message, to: buffer)
        }
        ResidentRecord.received(.init(time: .at(13), hiddenUntil: .at(14))).append(for: message, to: buffer)
        ResidentRecord.removed.append(for: message, to: buffer)
        let fields: [(width: Int, values: [UInt8])] = [
            (1, [1]), (8, [4, 5, 6, 7, 8]), (4, [9, 10, 11, 1]), (1, [12, 2]), (8, [4, 5, 6, 13, 14]), (1, [3]),
            (8, [4, 5, 6]),
        ]
        let bytes = Array(UnsafeRawBufferPointer(start: buffer.base, count: buffer.count))
        #expect(
            bytes
                == fields.flatMap { field in
                    field.values.flatMap { [$0] + [UInt8](repeating: 0, count: field.width - 1) }
                }
        )
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<2_000 {
            var changed = bytes.prefix(.random(in: 1...bytes.count, using: &generator))
            changed[Int.random(in: changed.indices, using: &generator)] = .random(in: 0...255, using: &generator)
            changed.withUnsafeBytes {
                var reader = RawReader($0)
                while ResidentRecord.read(&reader) != nil { #expect(reader.remaining >= 0) }
            }
        }
    }
}

extension QueueSend {
    /// The deliveries of events to a queue whose consumers keep up.
    static func delivering(
        _ records: [IntakeRecord],
        _ sequences: [UInt64],
        target: UInt64,
        to queue: UInt64,
        at now: Int64 = 1
    ) -> QueueSend {
        let refs = sequences.map { DeliveryRef(event: $0, target: target) }
        let messages = zip(refs, records).map { ref, record in
            QueueMessage(
                key: MessageKey(ref),
                sentAt: .at(now),
                visibleAt: .at(now),
                content: [1, UInt8(target)] + record.event.dropFirst(9)
            )
        }
        var send = QueueSend(queue: queue, messages: messages, settling: refs, durable: false)
        send.isShortLived = true
        return send
    }
}

extension StoreUnderTest {
    /// Runs `work` on the RocksDB thread.
    func inspect<Value: Sendable>(_ work: @escaping @Sendable (RocksEngine) -> Value) throws -> Value {
        try shard.wait { embedded?.submit(.whenWritten, { engine throws(StoreError) in work(engine) }, completion: $0) }
    }

    func residentCount(_ queue: UInt64) throws -> Int { try inspect { Int($0.residents[queue]?.size.count ?? 0) } }

    func residentLogBytes() throws -> Int {
        let rows = try inspect { try? CountRows.load(ResidentLog.kind, $0.database) }
        return try #require(rows).reduce(0) { $0 + 8 + 8 * $1.more.count }
    }

    /// Fails at the hang deadline.
    func waitUntil(_ isDone: () throws -> Bool) throws {
        let deadline = hangDeadline()
        while try !isDone() {
            guard monotonicNanoseconds() < deadline else { throw StoreUnderTestHangs() }
        }
    }
}
