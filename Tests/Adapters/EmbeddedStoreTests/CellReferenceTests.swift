import Glibc
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// Rows in the log of a cell that refer to events which the log has already.
@Suite("CellReferenceTests")
struct CellReferenceTests {
    private let log = RecordedLog()

    private func accept(_ number: Int, in test: StoreUnderTest) throws -> (ref: DeliveryRef, event: [UInt8]) {
        let event = noise(number, 3000)
        let sequences = try test.append([IntakeRecord(acceptedAt: .at(1), event: event, targets: [1])])
        return (DeliveryRef(event: try #require(sequences.first), target: 1), event)
    }

    /// Puts an event into a queue, as a delivery does, and returns the size of this change in the log.
    private func deliver(_ ref: DeliveryRef, _ event: [UInt8], in test: StoreUnderTest) throws -> Int {
        try deliver([(ref, event)], in: test)
    }

    private func deliver(_ events: [(ref: DeliveryRef, event: [UInt8])], in test: StoreUnderTest) throws -> Int {
        let messages = events.map { ref, event in
            QueueMessage(
                key: MessageKey(ref),
                sentAt: .at(1),
                visibleAt: .at(1),
                content: [1, 2, 3] + event[100...]
            )
        }
        try test.send(QueueSend(queue: 1, messages: messages, settling: events.map { $0.ref }, durable: false))
        return log.entries.last { $0[1] == StoreChange.Kind.rows.rawValue }?.count ?? 0
    }

    private func acceptAndDeliver(_ number: Int, in test: StoreUnderTest) throws -> Int {
        let (ref, event) = try accept(number, in: test)
        return try deliver(ref, event, in: test)
    }

    private func expectTheSame(_ test: StoreUnderTest, _ standby: StandbyUnderTest, _ comment: Comment? = nil) throws {
        test.close()
        try standby.follow()
        standby.store.close()
        let contents = try [test.directory, standby.directory].map { try StoreContents(copying: $0) }
        #expect(contents[0] == contents[1], comment)
    }

    /// An earlier version would stop at such a change.
    @Test func theLogHasAnEventOnceIfAllMembersReadReferences() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.formatWithReferences - 1)
        #expect(try acceptAndDeliver(1, in: test) > 2900)
        log.mark(at: .at(2), format: StoreMark.formatWithReferences)
        #expect(try acceptAndDeliver(2, in: test) < 500)
        #expect(try test.messages(1).map(\.content.count) == [2903, 2903])
        try expectTheSame(test, StandbyUnderTest(log))
    }

    /// A member that begins at the latest mark has nothing of what is before it.
    @Test func noReferenceLeadsPastAMarkOrFarBack() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.formatWithReferences)
        let first = try accept(1, in: test)
        log.mark(at: .at(2), format: StoreMark.formatWithReferences)
        #expect(try deliver(first.ref, first.event, in: test) > 2900)
        let second = try accept(2, in: test)
        for number in 0..<RecentFrames.reach {
            try test.configure([ConfigurationChange(key: "\(number)", value: [1])])
        }
        #expect(try deliver(second.ref, second.event, in: test) > 2900)
        try expectTheSame(test, StandbyUnderTest(log))
    }

    /// A queue that was slow for a moment gets old and new events together.
    @Test func anOldEventCostsOthersNoReference() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.formatWithReferences)
        let old = try accept(1, in: test)
        for number in 0..<RecentFrames.reach {
            try test.configure([ConfigurationChange(key: "\(number)", value: [1])])
        }
        let size = try deliver([old, accept(2, in: test)], in: test)
        #expect(size > 2900 && size < 3900)
        try expectTheSame(test, StandbyUnderTest(log))
    }

    /// The journal writes together what has come meanwhile, which may be more than one change takes.
    @Test func eachEventOfALargeGroupIsInTheLogOnce() throws {
        let test = try StoreUnderTest(changes: log.makeQueue()) { configuration in
            (configuration.journalSegmentBytes, configuration.journalLimitBytes) = (4 << 20, 64 << 20)
        }
        log.mark(at: .at(1), format: StoreMark.formatWithReferences)
        let events = (1...4).map { noise($0, 700_000) }
        var sequences: [UInt64] = []
        log.hold()
        let submissions = log.submissions
        for event in events {
            let record = IntakeRecord(acceptedAt: .at(1), event: event, targets: [1])
            test.store.append([record], settling: []) { sequences += (try? $0.get()) ?? [] }
            test.shard.runReady()
            // The others come while the first one is on its way.
            log.wait(submissions: submissions + 1)
        }
        log.release()
        test.shard.run { sequences.count == events.count }
        for (sequence, event) in zip(sequences, events) {
            #expect(try deliver(DeliveryRef(event: sequence, target: 1), event, in: test) < 500)
        }
        try expectTheSame(test, StandbyUnderTest(log))
    }

    /// A mark may come while the rows are on their way to the log.
    @Test func rowsWhoseReferencesAreRefusedComeWithoutThem() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.formatWithReferences)
        let (ref, event) = try accept(1, in: test)
        log.refuse(StoreError(.conflict, "a mark came in between"))
        #expect(try deliver(ref, event, in: test) > 2900)
        #expect(try acceptAndDeliver(2, in: test) < 500)
        try expectTheSame(test, StandbyUnderTest(log))
    }

    @Test func aReferenceToNothingIsRefused() throws {
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.formatWithReferences)
        #expect(try acceptAndDeliver(1, in: test) < 500)
        let rows = try #require(log.entries.last { $0[1] == StoreChange.Kind.rows.rawValue })
        let standby = try StandbyUnderTest(log)
        #expect(try errorCode { try standby.store.apply(rows) } == .corrupt)
    }

    /// Events wait, fail or get into queues in any order, and the standby begins anew now and then.
    @Test(arguments: 0..<TestScale.count(1, long: 3))
    func aMemberBeginsAtAnyMark(run: Int) throws {
        let given = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) }
        let seed = given ?? UInt64.random(in: 0...UInt64.max)
        print("CellReferenceTests seed \(seed)")
        var generator = SeededGenerator(seed: seed)
        let test = try StoreUnderTest(changes: log.makeQueue())
        let standby = try StandbyUnderTest(log)
        var waiting: [(ref: DeliveryRef, event: [UInt8])] = []
        log.mark(at: .at(0), format: StoreMark.formatWithReferences)
        for step in 0..<150 {
            switch Int.random(in: 0..<12, using: &generator) {
            case 0: log.mark(at: .at(Int64(step)), format: StoreMark.formatWithReferences)
            case 1: try standby.follow()
            case 2:
                let count = Int.random(in: 0...standby.applied, using: &generator)
                try standby.restart(from: log.restart(with: count))
            case 3...6: waiting.append(try accept(step, in: test))
            default:
                guard let place = waiting.indices.randomElement(using: &generator) else { continue }
                let (ref, event) = waiting.remove(at: place)
                guard Bool.random(using: &generator) else {
                    _ = try deliver(ref, event, in: test)
                    continue
                }
                let parked = ParkedDelivery(
                    ref: ref,
                    due: .at(Int64(step)),
                    attempts: 1,
                    acceptedAt: .at(1),
                    event: event,
                    state: []
                )
                try test.park([parked])
            }
        }
        try expectTheSame(test, standby, "seed \(seed)")
    }
}
