import EventModel
import Queues
import SansIO

/// Checks one pull queue: its ``PullLedger`` has the rules for messages, and this has those that concern the log.
final class PullChecker {
    /// How long another cell may hand out what it has read ahead.
    private static let grace: Duration = .seconds(5)

    let ledger: PullLedger
    private unowned let bus: RetainedChecker
    private let index: Int
    private let isOrdered: Bool
    /// How many events had been published at the end of each rewind and restore.
    private var renewals: [Int] = []
    /// The events before this number may have become rows unseen, because others have overtaken them.
    private var overtaken: Int = 0
    /// How many events had been published when the last receive ended.
    private var publishedAtReceive: Int = 0
    /// The events before this number may be rows from before a restore of the bus, which no rewind replaces.
    private var beforeRestore: Int = 0
    private var openReceives: Int = 0
    private var stops: [RetainedChecker.Stop: Duration] = [:]
    private var lastCount: UInt64?
    private var found: [String] = []

    init(_ index: Int, isOrdered: Bool, of bus: RetainedChecker) {
        self.index = index
        self.isOrdered = isOrdered
        self.bus = bus
        ledger = PullLedger(isOrdered: isOrdered)
    }

    func stopped(by stop: RetainedChecker.Stop, at time: Duration) { stops[stop] = stops[stop] ?? time }

    func willEnd(_ stop: RetainedChecker.Stop) { stops[stop] = nil }

    /// Before a rewind is asked for. Returns what to call with whether it is known to have succeeded.
    func willRewind() -> (Bool) -> Void {
        let place: Int = renewals.count
        let end: (Bool) -> Void = ledger.willRewind()
        renewals.append(.max)
        return { [self] hasSucceeded in
            renewals[place] = bus.published
            end(hasSucceeded)
        }
    }

    func restored(hasQueue: Bool, hasBus: Bool) {
        if hasBus { beforeRestore = bus.published }
        renewals.append(bus.published)
        ledger.restored(hasQueue: hasQueue)
    }

    func willReceive(limit: Int, timeout: Duration, at start: PullLedger.Moment) -> PullLedger.Receive {
        openReceives += 1
        return ledger.willReceive(limit: limit, timeout: timeout, at: start)
    }

    /// A receive has ended without a response.
    func lost(_ receive: PullLedger.Receive) {
        openReceives -= 1
        publishedAtReceive = bus.published
        overtaken = bus.published
    }

    /// Checks a response, and returns what it could read of each message. `hasBus` tells whether the bus is in the queue's cell.
    func received(
        _ messages: [ReceivedQueueMessage],
        by receive: PullLedger.Receive,
        at end: PullLedger.Moment,
        hasBus: Bool
    ) -> [PullLedger.Arrival?] {
        openReceives -= 1
        publishedAtReceive = bus.published
        let read: [PullLedger.Arrival?] = messages.map(arrival)
        let batch: [PullLedger.Arrival] = read.compactMap { $0 }
        for arrival in batch {
            if let fault = fault(of: arrival, by: receive, hasBus: hasBus) {
                found.append("got event \(arrival.event) \(fault)")
            }
            bus.count(arrival.count == 1 ? "pulled" : "pulled again")
            bus.pulled(arrival.event, by: index)
        }
        if batch.count > 10 { bus.count("large batches") }
        ledger.received(batch, by: receive, at: end, mayBeRow: mayBeRow, isReplaced: isReplacedByRewinds)
        overtaken = max(overtaken, batch.map(\.event).max() ?? 0)
        return read
    }

    private func arrival(of message: ReceivedQueueMessage) -> PullLedger.Arrival? {
        guard let (number, sequence) = bus.event(in: message.content.body, at: index) else { return nil }
        if message.content.origin?.sequence != sequence {
            found.append("got event \(number) without its sequence number")
        }
        return PullLedger.Arrival(
            id: message.content.id,
            event: number,
            group: bus.group(of: number),
            sequence: sequence,
            count: message.receiveCount
        )
    }

    private func mayBeRow(_ arrival: PullLedger.Arrival) -> Bool { isOrdered && arrival.event < overtaken }

    private func isReplacedByRewinds(_ event: Int) -> Bool { event >= beforeRestore }

    private func mostCopies(of event: Int) -> Int { 1 + renewals.count { event < $0 } }

    private func fault(of arrival: PullLedger.Arrival, by receive: PullLedger.Receive, hasBus: Bool) -> String? {
        guard !ledger.isKnown(arrival.id) else { return nil }
        if ledger.copies[arrival.event, default: 0] >= mostCopies(of: arrival.event) { return "with another ID" }
        for stop in RetainedChecker.Stop.allCases where arrival.count == 1 && !mayBeRow(arrival) {
            let grace: Duration = hasBus || stop == .paused ? .zero : Self.grace
            if let time = stops[stop], time + grace < receive.start.time { return "from the log after it was \(stop)" }
        }
        guard isOrdered, ledger.isUndisturbed(since: receive.start), isReplacedByRewinds(arrival.event),
            let earlier = bus.owed(to: index).filter({ $0 < arrival.event && bus.group(of: $0) == arrival.group }).min()
        else { return nil }
        return "before event \(earlier) of its group"
    }

    /// The most rows that the queue may have: what was received, and in a FIFO queue what a receive may have passed.
    var mostRows: Int {
        guard isOrdered else { return ledger.mostReceived }
        let passed: Range<Int> = 0..<(openReceives > 0 ? bus.published : publishedAtReceive)
        return passed.reduce(ledger.mostReceived) { sum, event in
            bus.mayGet(event, index) ? sum + mostCopies(of: event) - ledger.copies[event, default: 0] : sum
        }
    }

    /// `bound` is ``mostRows`` from before the rows were counted.
    func counted(rows: Int, bound: Int) {
        if rows > max(bound, mostRows) { found.append("has \(rows) rows, of which consumers have caused \(bound)") }
    }

    func counted(messages: UInt64) { lastCount = messages }

    /// A restore of the bus may take received events away too.
    private var undeleted: Set<Int> { ledger.undeleted.filter(bus.isDurable) }

    /// Long after the last fault, the consumers must be done with all groups but the one that they never delete.
    func checkProgress(besides stuck: Int) {
        bus.count("stuck groups")
        guard !bus.isReleased(index),
            let first = bus.owed(to: index).union(undeleted).filter({ bus.group(of: $0) != stuck }).min()
        else { return }
        found.append("lacks event \(first) while another group is stuck")
    }

    func violations() -> [String] {
        defer { found = [] }
        return (found + ledger.takeViolations()).map { "subscriber \(index) \($0)" }
    }

    func violationsOnceSettled() -> [String] {
        guard !bus.isReleased(index) else { return [] }
        let lost: String? = undeleted.min().map { "did not get event \($0) again, which it has not deleted" }
        let count: String? = lastCount == 0 ? nil : "has the count \(lastCount.map { "\($0)" } ?? "unknown") at the end"
        return [lost, count].compactMap { $0 }.map { "subscriber \(index) \($0)" }
    }
}
