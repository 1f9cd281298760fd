import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// What ``StorePort`` promises of groups and repetitions, on every store.
@Suite("GroupConformanceTests")
struct GroupConformanceTests {
    private func key(_ major: UInt64) -> MessageKey { MessageKey(major: major, minor: 0) }

    private func messages(_ majors: [UInt64], group: UInt64?, isOrdered: Bool = true) -> [QueueMessage] {
        let group = group.map { MessageGroup(number: $0, isOrdered: isOrdered) }
        return majors.map { .sample($0, group: group) }
    }

    private func send(_ test: StoreUnderTest, _ messages: [QueueMessage]) throws {
        try test.send(QueueSend(queue: 4, messages: messages, durable: true))
    }

    @Test(arguments: StoreKind.allCases)
    func anOrderedGroupWaitsForItsMessages(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages([1, 2, 3, 4], group: 7) + messages([5], group: 8))
        #expect(try test.receive(4, now: 5, limit: 2, hiddenUntil: 20).messages.map(\.key.major) == [1, 2])
        #expect(try test.receive(4, now: 5, limit: 9, hiddenUntil: 30).messages.map(\.key.major) == [5])
        try test.reopen()
        #expect(try test.receive(4, now: 6, hiddenUntil: 40).messages.isEmpty)
        #expect(try test.delete(4, [key(1)]) == [true])
        #expect(try test.receive(4, now: 7, hiddenUntil: 40).messages.isEmpty, "message 2 is still in flight")
        #expect(try test.counts(4, now: 7) == QueueCounts(visible: 2, inFlight: 2, delayed: 0))
        // Message 2 times out, and returns to its place.
        #expect(try test.receive(4, now: 20, hiddenUntil: 50).messages.map(\.key.major) == [2, 3, 4])
        #expect(try test.delete(4, [key(2), key(3), key(4), key(5)]) == [true, true, true, true])
        try send(test, messages([6], group: 7))
        #expect(try test.receive(4, now: 21, hiddenUntil: 60).messages.map(\.key.major) == [6])
    }

    @Test(arguments: StoreKind.allCases)
    func aGroupIsOccupiedWhileItHasAnyMessage(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        func occupied() throws -> [UInt64] {
            try test.shard.wait { test.store.occupiedGroups(queue: 4, among: [6, 7, 8, 9], completion: $0) }
        }
        #expect(try occupied().isEmpty)
        try send(test, messages([1], group: 7) + messages([2], group: 8))
        try send(test, 3, group: 9, at: 3, delay: 100)
        #expect(try test.receive(4, now: 5, limit: 1, hiddenUntil: 20).messages.count == 1)
        #expect(try occupied() == [7, 8, 9])
        #expect(try test.delete(4, [key(1), key(3)]) == [true, true])
        #expect(try occupied() == [8])
        try test.reopen()
        #expect(try occupied() == [8])
    }

    @Test(arguments: StoreKind.allCases)
    func aLargeReceiveEndsAtItsBytes(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let content = [UInt8](repeating: 7, count: 100 << 10)
        let all = (1...30).map { QueueMessage(key: key($0), sentAt: .at(1), visibleAt: .at(1), content: content) }
        try send(test, all)
        let receipt = try test.receive(4, now: 5, limit: 1_000, hiddenUntil: 20)
        #expect(receipt.messages.count == 21 && receipt.nextVisibleAt == .at(5))
        #expect(try test.receive(4, now: 5, limit: 1_000, hiddenUntil: 20).messages.count == 9)
    }

    /// Does a change of the delay, or only so many of its pieces.
    private func changeDelay(_ test: StoreUnderTest, to delay: Int64, now: Int64, pieces: Int = 100) throws {
        var rest: DelayChange? = DelayChange(to: Timestamp.at(delay) - .at(0), now: .at(now))
        for _ in 0..<pieces {
            guard let change = rest else { return }
            rest = try test.shard.wait { test.store.changeDelay(queue: 4, change, completion: $0) }
        }
    }

    private func send(_ test: StoreUnderTest, _ number: UInt64, group: UInt64, at time: Int64, delay: Int64) throws {
        let group = MessageGroup(number: group, isOrdered: true)
        try send(test, [.sample(number, sentAt: time, visibleAt: time + delay, group: group)])
    }

    @Test(arguments: StoreKind.allCases)
    func aGroupThatWasNotSeenComesFirst(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages([1], group: 7) + messages([2], group: 8))
        #expect(try test.receive(4, now: 5, limit: 1, hiddenUntil: 5).messages.map(\.key.major) == [1])
        #expect(try test.receive(4, now: 5, limit: 2, hiddenUntil: 5).messages.map(\.key.major) == [2, 1])
    }

    @Test(arguments: StoreKind.allCases)
    func aNewDelayHoldsForMessagesThatWereNeverReceived(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, 1, group: 9, at: 1, delay: 0)
        #expect(try test.receive(4, now: 1, hiddenUntil: 5_000).messages.count == 1)
        try send(test, 2, group: 7, at: 1, delay: 900)
        try send(test, 3, group: 7, at: 5, delay: 900)
        try changeDelay(test, to: 20, now: 10)
        try test.reopen()
        try send(test, 4, group: 7, at: 11, delay: 20)
        #expect(try test.counts(4, now: 20) == QueueCounts(visible: 0, inFlight: 1, delayed: 3))
        #expect(try test.counts(4, now: 31) == QueueCounts(visible: 3, inFlight: 1, delayed: 0))
        #expect(try test.receive(4, now: 31, limit: 1, hiddenUntil: 5_000).messages.map(\.key.major) == [2])
        #expect(try test.delete(4, [key(2)]) == [true])
        try changeDelay(test, to: 30, now: 35)
        #expect(try test.counts(4, now: 35) == QueueCounts(visible: 1, inFlight: 1, delayed: 1))
        try changeDelay(test, to: 100, now: 36)
        #expect(try test.receive(4, now: 36, hiddenUntil: 5_000).messages.isEmpty)
        try changeDelay(test, to: 0, now: 37)
        try send(test, 5, group: 7, at: 37, delay: 0)
        #expect(try test.receive(4, now: 37, hiddenUntil: 5_000).messages.map(\.key.major) == [3, 4, 5])
    }

    @Test(arguments: StoreKind.allCases, [1, 2, 3, 100])
    func anUnfinishedChangeOfTheDelayKeepsTheOrder(kind: StoreKind, pieces: Int) throws {
        let test = try StoreUnderTest(kind)
        let group = MessageGroup(number: 7, isOrdered: true)
        let times = (1...2_100).map { (UInt64($0), Int64($0 / 7 + 1)) }
        try send(test, times.map { .sample($0, sentAt: $1, visibleAt: $1 + 900, group: group) })
        try changeDelay(test, to: 0, now: 400, pieces: pieces)
        try send(test, 2_101, group: 7, at: 400, delay: 0)
        let first = try test.receive(4, now: 400, limit: 1, hiddenUntil: 401).messages
        #expect(first.map(\.key.major) == [1])
        #expect(try test.delete(4, [key(1)]) == [true])
        try changeDelay(test, to: 0, now: 400)
        #expect(try test.counts(4, now: 400) == QueueCounts(visible: 2_100, inFlight: 0, delayed: 0))
        try changeDelay(test, to: 800, now: 410, pieces: pieces)
        let next = try test.receive(4, now: 410, limit: 1, hiddenUntil: 411).messages.map(\.key.major)
        #expect(next == [] || next == [2] && pieces < 100)
    }

    @Test(arguments: StoreKind.allCases)
    func aMessageStaysBehindDelayedOnesOfItsGroup(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        func send(_ numbers: ClosedRange<UInt64>, group: UInt64, at time: Int64, delay: Int64 = 0) throws {
            let group = MessageGroup(number: group, isOrdered: true)
            try self.send(
                test,
                numbers.map { .sample($0, sentAt: time, visibleAt: time + delay, group: group) }
            )
        }
        try send(1...1, group: 7, at: 1, delay: 49)
        try test.reopen()
        try send(2...2, group: 7, at: 2)
        try send(3...3, group: 8, at: 2)
        #expect(try test.receive(4, now: 49, hiddenUntil: 90).messages.map(\.key.major) == [3], "no other group waits")
        try test.reopen()
        #expect(try test.receive(4, now: 50, hiddenUntil: 90).messages.map(\.key.major) == [1, 2])
        #expect(try test.delete(4, [key(1), key(2), key(3)]) == [true, true, true])
        try send(4...4, group: 7, at: 51)
        #expect(try test.receive(4, now: 51, hiddenUntil: 90).messages.map(\.key.major) == [4])
        // The delays have passed, but one receive returns only some of the messages to their places.
        try send(101...400, group: 8, at: 60, delay: 9)
        try send(401...401, group: 9, at: 60, delay: 10)
        try send(402...402, group: 9, at: 80)
        let received = try (0..<2).flatMap { _ in try test.receive(4, now: 80, limit: 999, hiddenUntil: 999).messages }
        #expect(received.map(\.key.major).filter { $0 > 400 } == [401, 402])
    }

    @Test(arguments: StoreKind.allCases)
    func noGroupWaitsForTheBacklogOfAnother(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages(Array(1...300), group: 7, isOrdered: false))
        try send(test, messages([301, 302], group: 8, isOrdered: false) + messages([303, 304], group: nil))
        #expect(try test.receive(4, now: 5, limit: 1, hiddenUntil: 90).messages.map(\.key.major) == [303])
        #expect(try test.receive(4, now: 5, limit: 3, hiddenUntil: 90).messages.map(\.key.major) == [1, 301, 304])
        try test.reopen()
        #expect(try test.receive(4, now: 5, limit: 3, hiddenUntil: 90).messages.map(\.key.major) == [2, 302, 3])
        try send(test, messages([305], group: 9, isOrdered: false))
        #expect(try test.receive(4, now: 5, limit: 2, hiddenUntil: 90).messages.map(\.key.major) == [4, 305])
        // A message that times out is the first one of its group again.
        let next = try test.receive(4, now: 90, limit: 3, hiddenUntil: 99).messages.map(\.key.major)
        #expect(Set(next).isSuperset(of: [1, 301]))
    }

    @Test(arguments: StoreKind.allCases, [true, false])
    func aRepetitionIsLeftOutForFiveMinutes(kind: StoreKind, hasGroup: Bool) throws {
        let test = try StoreUnderTest(kind)
        func send(_ major: UInt64, at time: Int64, in queue: UInt64 = 4) throws -> [RepeatedMessage] {
            let group = hasGroup ? MessageGroup(number: major, isOrdered: true) : nil
            var message = QueueMessage.sample(major, sentAt: time, visibleAt: time, group: group)
            message.deduplication = Deduplication(digest: WordPair(1, 2), id: WordPair(major, 0))
            return try test.send(QueueSend(queue: queue, messages: [message], durable: true))
        }
        #expect(try send(1, at: 1_000).isEmpty)
        let repeated = [RepeatedMessage(index: 0, first: key(1), id: WordPair(1, 0))]
        #expect(try send(2, at: 2_000) == repeated)
        #expect(try test.delete(4, [key(1)]) == [true])
        try test.reopen()
        #expect(try send(3, at: 300_999) == repeated, "also when the first one was deleted")
        #expect(try send(3, at: 3_000, in: 5).isEmpty)
        #expect(try send(4, at: 301_000).isEmpty)
        #expect(try send(5, at: 600_999) == [RepeatedMessage(index: 0, first: key(4), id: WordPair(4, 0))])
        #expect(try test.messages(4).map(\.key.major) == [4])
        try test.purge(4)
        #expect(try send(6, at: 601_000).isEmpty)
    }

    @Test(arguments: StoreKind.allCases)
    func aQueueRemembersWhatAnotherStoreKnows(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        func message(_ number: UInt64, at time: Int64) -> QueueMessage {
            let group = MessageGroup(number: 1, isOrdered: true)
            var message = QueueMessage.sample(number, sentAt: time, visibleAt: time, group: group)
            message.deduplication = Deduplication(digest: WordPair(9 - number, 0), id: WordPair(number, 0))
            return message
        }
        try send(test, [message(1, at: 1_000), message(2, at: 2_000), message(3, at: 2_000), message(4, at: 3_000)])
        #expect(try test.delete(4, [key(2)]) == [true])
        let first = try test.remembered(4, since: 2_000, limit: 2)
        #expect(first.map(\.key.major) == [3, 2], "in the order of the times, then of the digests")
        let rest = try test.remembered(4, since: 2_000, after: first.last)
        #expect(rest.map(\.key.major) == [4])
        #expect(try test.remembered(4, since: 2_000, after: rest.last).isEmpty)
        #expect(try test.remembered(5, since: 0).isEmpty)
        try test.remember(first + rest, in: 5)
        try test.reopen()
        #expect(try test.remembered(5, since: 0) == first + rest)
        let again = QueueSend(queue: 5, messages: [message(2, at: 301_999), message(1, at: 301_999)], durable: true)
        #expect(try test.send(again) == [RepeatedMessage(index: 0, first: key(2), id: WordPair(2, 0))])
    }

    @Test(arguments: StoreKind.allCases)
    func aDeletionCanAskForItsReceipt(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages([1], group: 7))
        let first = MessageDeletion(key: key(1), receipt: 1)
        #expect(try test.receive(4, now: 5, hiddenUntil: 20).messages.count == 1)
        #expect(try test.delete(4, [first], now: 20) == [.expired])
        #expect(try test.receive(4, now: 20, hiddenUntil: 40).messages.count == 1)
        #expect(try test.delete(4, [first], now: 21) == [.expired])
        #expect(try test.changeVisibility(4, key(1), receipt: 1, now: 21, visibleAt: 21) == false)
        #expect(try test.changeVisibility(4, key(1), receipt: 2, now: 21, visibleAt: 40) == true)
        let second = MessageDeletion(key: key(1), receipt: 2)
        #expect(try test.delete(4, [second, second], now: 21) == [.deleted, .missing])
    }

    private func remembered(_ number: UInt64, at time: Int64) -> QueueMessage {
        let group = MessageGroup(number: 1, isOrdered: true)
        var message = QueueMessage.sample(number, sentAt: time, visibleAt: time, group: group)
        message.deduplication = Deduplication(digest: WordPair(number, 0), id: WordPair(number, 0))
        return message
    }

    @Test func aBusyQueueForgetsMessagesAfterFiveMinutes() throws {
        let test = try StoreUnderTest()
        for second in 0..<400 as Range<UInt64> {
            try send(test, (1...5).map { remembered(second * 5 + $0, at: Int64(second) * 1_000) })
        }
        let count = try test.remembered(4, since: 0, limit: 2_000).count
        #expect((1_500...1_510).contains(count), "\(count) messages are remembered")
    }

    /// One operation removes fewer, and nobody sends any more.
    @Test func anEmptyQueueForgetsItsMessages() throws {
        let test = try StoreUnderTest()
        let numbers = 1...5_000 as ClosedRange<UInt64>
        try send(test, numbers.map { remembered($0, at: 1_000) })
        #expect(try test.delete(4, numbers.map(key)).count == 5_000)
        #expect(try test.expireMessages(4, before: 0, now: 300_999) == 0)
        #expect(try test.remembered(4, since: 0, limit: 9_999).count == 5_000)
        #expect(try test.expireMessages(4, before: 0, now: 301_001) == 0)
        #expect(try test.remembered(4, since: 0).isEmpty)
        try checkEmpty(test, [.visible, .message, .age, .content])
    }

    private func checkEmpty(_ test: StoreUnderTest, _ families: [RowFamily]) throws {
        test.close()
        let database = try RocksDatabase.open(
            path: test.directory.path + "/rocksdb",
            memtableBytes: 1 << 20,
            cacheBytes: 1 << 20,
            mayCreate: false
        )
        for family in families {
            #expect(!database.rows(family, from: RowKey(0), before: nil).isValid, "\(family.name)")
        }
    }

    @Test func aDeletedDelayedMessageLeavesNothing() throws {
        let test = try StoreUnderTest()
        try send(test, [.sample(1, visibleAt: 90, group: MessageGroup(number: 7, isOrdered: true))])
        #expect(try test.delete(4, [key(1)]) == [true])
        try checkEmpty(test, [.visible, .message, .age, .content])
    }

    /// Expired and purged groups must leave no rows.
    @Test func groupsWithoutMessagesLeaveNothing() throws {
        let test = try StoreUnderTest()
        for number: UInt64 in 1...50 { try send(test, messages([number], group: number)) }
        #expect(try test.receive(4, now: 5, limit: 10, hiddenUntil: 20).messages.count == 10)
        #expect(try test.expireMessages(4, before: 2) == 50)
        for number: UInt64 in 51...60 { try send(test, messages([number], group: number)) }
        try test.purge(4)
        try checkEmpty(test, [.visible, .message, .age, .content, .count])
    }

    @Test(arguments: StoreKind.allCases, [1, 2, 3] as [UInt64])
    func messagesAheadOfOneInFlightAreReceivedAgain(kind: StoreKind, held: UInt64) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages([1, 2, 3], group: 7))
        #expect(try test.receive(4, now: 5, hiddenUntil: 20).messages.count == 3)
        #expect(try test.changeVisibility(4, key(held), now: 6, visibleAt: 90))
        try send(test, messages([4], group: 7) + messages([5], group: 8))
        #expect(try test.receive(4, now: 20, limit: 1, hiddenUntil: 99).messages.map(\.key.major) == [5])
        try test.reopen()
        #expect(try test.receive(4, now: 21, hiddenUntil: 90).messages.map(\.key.major) == Array(1..<held))
        #expect(try test.receive(4, now: 22, hiddenUntil: 90).messages.isEmpty)
        #expect(try test.receive(4, now: 90, hiddenUntil: 99).messages.map(\.key.major) == [1, 2, 3, 4])
    }

    /// The retry of a delivery has a lower key than the messages that overtook it.
    @Test(arguments: StoreKind.allCases)
    func aLateMessageWaitsForThoseInFlight(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send(test, messages([2], group: 7))
        #expect(try test.receive(4, now: 5, hiddenUntil: 20).messages.count == 1)
        try send(test, messages([1], group: 7))
        #expect(try test.receive(4, now: 6, hiddenUntil: 20).messages.isEmpty)
    }

    @Test func aGroupWithUnknownKeysInFlightStaysLocked() {
        var row = GroupRow()
        row.received.insert(key(2), isInFlight: false)
        row.received.insert(key(3), isInFlight: true)
        row.inFlight = 1
        #expect(row.encoded.withUnsafeBytes { GroupRow($0) }?.returnedAhead == [key(2)])
        row.inFlight = 2
        #expect(row.returnedAhead.isEmpty)
    }
}
