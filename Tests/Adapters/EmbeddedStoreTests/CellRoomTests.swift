import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// The active member's store knows when too few members have room.
@Suite("CellRoomTests")
struct CellRoomTests {
    /// Archives stop before the disks of most members are full.
    @Test func theFreeSpaceIsThatOfMostDisks() throws {
        let log = RecordedLog()
        let queue = log.makeQueue()
        let test = try StoreUnderTest(changes: queue)
        #expect((test.store.statistics.freeBytes ?? 0) > 1_000)
        queue.roomBytes = 1_000
        // The store looks from time to time.
        let deadline = hangDeadline()
        while test.store.statistics.freeBytes != 1_000 { try #require(monotonicNanoseconds() < deadline) }
        try test.send(QueueSend(queue: 1, messages: [.sample(1)], durable: true))
    }

    @Test func onlyWhatMakesRoomIsTakenWhenMostDisksAreFull() throws {
        let log = RecordedLog()
        let queue = log.makeQueue()
        let test = try StoreUnderTest(changes: queue)
        let send = QueueSend(queue: 1, messages: [.sample(1)], durable: true)
        try test.send(send)
        queue.isFull = true
        // The store looks from time to time.
        let deadline = hangDeadline()
        while monotonicNanoseconds() < deadline {
            if try errorCode({ _ = try test.append([.sample(1, targets: [1])]) }) != nil { break }
        }
        #expect(try errorCode { _ = try test.append([.sample(2, targets: [1])]) } == .full)
        #expect(try errorCode { try test.send(send) } == .full)
        try test.purge(1)
        #expect(try test.messages(1).isEmpty)
        queue.isFull = false
        while try errorCode({ try test.send(send) }) != nil, monotonicNanoseconds() < deadline { sched_yield() }
        #expect(try test.messages(1).count == 1)
    }
}
