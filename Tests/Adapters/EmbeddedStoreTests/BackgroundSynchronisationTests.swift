import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// What the store does while another thread synchronises RocksDB's log.
@Suite("BackgroundSynchronisationTests")
struct BackgroundSynchronisationTests {
    /// A disk on which each such synchronisation stands still until the test lets it end.
    private final class SlowDisk: Sendable {
        private struct State {
            var begun = 0
            /// How the synchronisations end, in their order.
            var outcomes: [StoreError?] = []
            var isFast = false
        }

        private let state = Monitor(State())

        var files: FileOperations {
            var files = FileOperations.system
            files.engineFault = { [self] in Self.isInBackground ? standStill() : lastingError }
            return files
        }

        /// After a failure, everything else fails too, until the disk becomes fast.
        private var lastingError: StoreError? { state.withLock { $0.isFast ? nil : $0.outcomes.last ?? nil } }

        private static var isInBackground: Bool {
            let file = open("/proc/thread-self/comm", O_RDONLY)
            defer { close(file) }
            var name = [UInt8](repeating: 0, count: 16)
            return read(file, &name, name.count) > 0 && name.starts(with: "busbar-rows-log".utf8)
        }

        private func standStill() -> StoreError? {
            let number = state.withLock { state in
                defer { state.begun += 1 }
                return state.begun
            }
            state.signal()
            _ = wait { $0.isFast || $0.outcomes.count > number }
            return state.withLock { $0.outcomes.count > number ? $0.outcomes[number] : nil }
        }

        private func wait(until condition: (State) -> Bool) -> Bool {
            let deadline = hangDeadline()
            state.lock()
            defer { state.unlock() }
            while !condition(state.guarded.pointee), monotonicNanoseconds() < deadline { state.wait(until: deadline) }
            return condition(state.guarded.pointee)
        }

        /// Whether a synchronisation begins that the test has not let end yet.
        func comesToStandStill() -> Bool { wait { $0.begun > $0.outcomes.count } }

        func endOne(with error: StoreError? = nil) {
            state.withLock { $0.outcomes.append(error) }
            state.signal()
        }

        func becomeFast() {
            state.withLock { $0.isFast = true }
            state.signal()
        }
    }

    private let disk = SlowDisk()

    /// Sends a message that settles the delivery of an event, and waits for no disk.
    private func deliver(_ event: UInt64, in test: StoreUnderTest) throws {
        let settling = [DeliveryRef(event: event, target: 1)]
        try test.send(QueueSend(queue: 4, messages: [.sample(event)], settling: settling, durable: false))
    }

    private func waitForNotes(_ count: UInt64, in test: StoreUnderTest) throws {
        let journal = try #require(test.embedded?.journal)
        try spin { journal.writtenNotes >= count }
    }

    private func spin(until isDone: () -> Bool) throws {
        let deadline = hangDeadline()
        while !isDone() {
            try #require(monotonicNanoseconds() < deadline)
            sched_yield()
        }
    }

    /// The events whose deliveries a start would repeat after a crash now, if only the journal's notes told what is done.
    private func repeatedEvents(_ test: StoreUnderTest) throws -> [UInt64] {
        try test.inspect { $0.residents.log.removeRows(before: .max, in: $0.batch) }
        // The journal writes waiting notes with an append.
        _ = try test.append([.sample(0, targets: [9])])
        // On the slow disk, an fsync of the copy would stall too, and closing the copy would wait for it.
        return try test.crash(reopeningWith: .system).recover().records.filter { $0.targets == [1] }.map(\.sequence)
    }

    @Test func operationsDoNotWaitForTheDisk() throws {
        let test = try StoreUnderTest(files: disk.files)
        defer { disk.becomeFast() }
        try test.send(QueueSend(queue: 4, messages: [.sample(1)], durable: false))
        try #require(disk.comesToStandStill())
        try test.send(QueueSend(queue: 4, messages: [.sample(2)], durable: false))
        #expect(try test.counts(4, now: 5).visible == 2)
        #expect(try test.receive(5, now: 5, hiddenUntil: 9).messages.isEmpty)
    }

    @Test func theJournalHearsOnlyOfRowsThatWereWrittenBefore() throws {
        let test = try StoreUnderTest(files: disk.files)
        defer { disk.becomeFast() }
        let events = try test.append((1...2).map { .sample($0, targets: [1]) })
        try deliver(events[0], in: test)
        try #require(disk.comesToStandStill())
        try deliver(events[1], in: test)
        #expect(try repeatedEvents(test) == events)
        disk.endOne()
        try waitForNotes(1, in: test)
        #expect(try repeatedEvents(test) == [events[1]])
        disk.endOne()
        try waitForNotes(2, in: test)
        #expect(try repeatedEvents(test).isEmpty)
    }

    /// A durable write waits for the synchronisation that is under way.
    @Test func aDurableWriteFailsWithTheSynchronisationBeforeIt() throws {
        let test = try StoreUnderTest(files: disk.files)
        defer { disk.becomeFast() }
        let event = try test.append([.sample(1, targets: [1])])[0]
        try deliver(event, in: test)
        try #require(disk.comesToStandStill())
        var durable: Result<[RepeatedMessage], StoreError>?
        test.store.send(QueueSend(queue: 5, messages: [.sample(1)], durable: true)) { durable = $0 }
        let precedence = try #require(test.embedded?.precedence)
        try spin {
            test.shard.runReady()
            return precedence.writes.isSynchronising
        }
        disk.endOne(with: StoreError(.failed, "no synchronisation today"))
        test.shard.run { durable != nil }
        #expect(try errorCode { _ = try durable?.get() } == .failed)
        #expect(test.embedded?.journal.writtenNotes == 0)
        // The store opens RocksDB again by itself. Then the journal hears of the delivery.
        disk.becomeFast()
        try waitForNotes(1, in: test)
        #expect(try repeatedEvents(test).isEmpty)
        #expect(try test.counts(4, now: 5).visible == 1)
    }

    /// An archive has a row for the deliveries of each write, until the journal has a note of them.
    @Test func anArchiveKeepsTheRowOfAWriteThatCameMeanwhile() throws {
        let test = try StoreUnderTest(files: disk.files)
        defer { disk.becomeFast() }
        let events = try test.append((0..<3).map { .sample($0, targets: [1]) })
        func archive(_ number: Int) throws {
            let settling = [DeliveryRef(event: events[number], target: 1)]
            let archived = [ArchivedEvent.sample(number, minute: 1)]
            try test.archive(ArchiveWrite(archive: 7, day: 1, events: archived, settling: settling, durable: false))
        }
        try archive(0)
        try #require(disk.comesToStandStill())
        try archive(1)
        disk.endOne()
        try waitForNotes(1, in: test)
        try archive(2)
        #expect(try repeatedEvents(test).isEmpty)
    }
}
