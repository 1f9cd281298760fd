import EventModel
import SansIO
import StorePorts
import Testing

@testable import Queues
@testable import Simulation

/// Plants faults in the responses of a pull queue, and expects the simulation's checker to find them.
struct PullCheckerTests {
    private let bus = RetainedChecker()
    private let world = World(seed: 1)

    /// The subscriber is owed the events 0 to 3. The even ones have one group, and the odd ones another.
    private func subscribe(isOrdered: Bool = false) throws -> PullChecker {
        let terms = RetainedChecker.Terms(
            account: CellPlan.account(0),
            kind: nil,
            isOrdered: isOrdered,
            startsInThePast: true,
            maySeeSecrets: true,
            pulls: true
        )
        bus.subscribed(bus.willSubscribe(terms))
        for number in 0..<4 {
            bus.acknowledged(bus.willPublish(RetainedChecker.Event(kind: 0, group: number % 2, isSecret: false)))
        }
        return try #require(bus.pullQueues[0])
    }

    private func id(_ event: Int, pass: UInt64 = 0) -> MessageID { MessageID(high: pass, low: UInt64(event)) }

    private func moment(_ queue: PullChecker, _ seconds: Int) -> PullLedger.Moment {
        queue.ledger.moment(at: .seconds(seconds), life: 0)
    }

    /// The violations of a response that hides an event for ten seconds.
    private func receive(
        _ event: Int,
        from queue: PullChecker,
        at seconds: Int,
        count: UInt32 = 1,
        pass: UInt64 = 0,
        sequence: UInt64? = nil
    ) -> String {
        let sequence = sequence ?? UInt64(event + 1)
        let body = #"{"SystemMetadata":{"aws:SequenceNumber":"\#(sequence)"},"Data":{"detail":{"number":\#(event)}}}"#
        var content = QueueMessageContent(id: id(event, pass: pass), home: "", sender: "", body: Array(body.utf8))
        content.origin = LogOrigin(source: 0, sequence: sequence, time: .zero)
        let message = ReceivedQueueMessage(
            key: MessageKey(major: 0, minor: 0),
            queue: 0,
            sentAt: .zero,
            receiveCount: count,
            firstReceivedAt: .zero,
            receivedAt: .zero,
            content: content
        )
        let receive = queue.willReceive(limit: 1, timeout: .seconds(10), at: moment(queue, seconds))
        _ = queue.received([message], by: receive, at: moment(queue, seconds), hasBus: false)
        return bus.violations(at: world).joined()
    }

    @Test func aMessageKeepsItsIdentityAndItsTimeout() throws {
        let queue = try subscribe()
        #expect(receive(0, from: queue, at: 0) == "")
        #expect(receive(0, from: queue, at: 9, count: 2).hasSuffix("within its visibility timeout"))
        #expect(receive(0, from: queue, at: 20, count: 3) == "")
        #expect(receive(0, from: queue, at: 30, count: 3).hasSuffix("count 3 after 3"))
        #expect(receive(0, from: queue, at: 40, count: 4, sequence: 9).hasSuffix("another sequence number"))
        #expect(receive(0, from: queue, at: 50, pass: 1, sequence: 9).hasSuffix("another ID"))
    }

    @Test func onlyARewindBringsADeletedEventBack() throws {
        let queue = try subscribe()
        #expect(receive(0, from: queue, at: 0) + receive(1, from: queue, at: 0) == "")
        queue.ledger.willDelete(id(0))
        queue.ledger.deleted(id(0), isAcknowledged: true, received: moment(queue, 1), at: moment(queue, 1))
        #expect(receive(0, from: queue, at: 20, count: 2).hasSuffix("after its deletion"))
        queue.willRewind()(true)
        #expect(receive(0, from: queue, at: 30, pass: 1) == "")
        #expect(receive(1, from: queue, at: 30, count: 2).hasSuffix("from before its rewind"))
    }

    @Test func aGroupKeepsItsOrder() throws {
        let queue = try subscribe(isOrdered: true)
        #expect(receive(3, from: queue, at: 0).hasSuffix("before event 1 of its group"))
        #expect(receive(0, from: queue, at: 0) == "")
        #expect(receive(2, from: queue, at: 5).hasSuffix("was in flight"))
        #expect(receive(2, from: queue, at: 20, count: 2).hasSuffix("before event 0 of its group was deleted"))
    }

    @Test func aWithdrawalStopsWhatWasReadAhead() throws {
        let queue = try subscribe()
        bus.stopped(0, by: .withdrawn, at: .zero)
        #expect(receive(0, from: queue, at: 4) + receive(0, from: queue, at: 20, count: 2) == "")
        #expect(receive(1, from: queue, at: 20).hasSuffix("after it was withdrawn"))
    }

    @Test func nothingIsCopiedOrLeftBehind() throws {
        let queue = try subscribe()
        queue.counted(rows: 1, bound: queue.mostRows)
        #expect(bus.violations(at: world).joined().contains("has 1 rows"))
        #expect(receive(0, from: queue, at: 0) == "")
        queue.checkProgress(besides: 0)
        #expect(bus.violations(at: world).joined().hasSuffix("lacks event 1 while another group is stuck"))
        queue.counted(messages: 4)
        let text = bus.violationsOnceSettled(at: world).joined()
        #expect(["lacks 3 events", "did not get event 0 again", "has the count 4"].allSatisfy { text.contains($0) })
    }
}
