import EventModel
import Queues
import SansIO

/// Checks that each subscriber of a retained bus gets exactly the events that it is entitled to, from its start on.
///
/// It knows only what was asked and answered, and in which order. A request without a success may still have had its effect.
final class RetainedChecker: Checker {
    /// What a subscriber was created with.
    struct Terms {
        let account: AccountID
        /// The only kind of event that its filter matches; nil for all.
        let kind: Int?
        let isOrdered: Bool
        let startsInThePast: Bool
        let maySeeSecrets: Bool
        /// Whether its target is a pull queue.
        var pulls: Bool = false
    }

    struct Event {
        let kind: Int
        let group: Int
        let isSecret: Bool
    }

    /// Why the events that are published now must not reach a subscriber before the reason ends.
    enum Stop: CaseIterable {
        case paused
        case withdrawn
        case revoked
    }

    private struct Subscriber {
        let terms: Terms
        /// The events that were acknowledged before the subscriber was asked for, while it must not get them.
        var earlier: Set<Int>
        /// It must get the events from this number on; nil before it exists, and after its end.
        var firstOwed: Int?
        var owed: Set<Int> = []
        /// The first event that each stop holds back.
        var stops: [Stop: Int] = [:]
        /// How often an event may arrive: once more for each rewind and restore.
        var passes: Int = 1
        var arrivals: [Int: Int] = [:]
        var messages: Set<MessageID> = []
        /// The events of the latest receive, until their deletion is confirmed.
        var undeleted: [Int] = []
        /// How often the deletion of an event has not been confirmed.
        var doubts: [Int: Int] = [:]
        /// For each group, the latest sequence, and how often the sequences have gone back.
        var groups: [Int: (sequence: UInt64, returns: Int)] = [:]

        func wants(_ event: Event) -> Bool {
            (terms.kind ?? event.kind) == event.kind && (terms.maySeeSecrets || !event.isSecret)
        }
    }

    let name: String = "retained bus"
    private(set) var figures: [String: Int] = [:]
    private var events: [Event] = []
    /// The events that the bus has acknowledged, and that no restore has taken away.
    private var durable: Set<Int> = []
    private var subscribers: [Subscriber] = []
    private(set) var pullQueues: [Int: PullChecker] = [:]
    private var found: [String] = []
    /// The latest refusal of the publisher, until it has a success.
    private var refusal: String?

    var fingerprint: UInt64 { UInt64(durable.count) << 32 | UInt64(figures["arrived", default: 0]) }

    var published: Int { events.count }

    func isDurable(_ number: Int) -> Bool { durable.contains(number) }

    func group(of number: Int) -> Int { events[number].group }

    func owed(to index: Int) -> Set<Int> { subscribers[index].owed }

    func isReleased(_ index: Int) -> Bool { subscribers[index].firstOwed == nil }

    func mayGet(_ number: Int, _ index: Int) -> Bool {
        subscribers[index].wants(events[number]) && !subscribers[index].earlier.contains(number)
    }

    func count(_ figure: String) { figures[figure, default: 0] += 1 }

    /// Returns the number of the event.
    func willPublish(_ event: Event) -> Int {
        events.append(event)
        return events.count - 1
    }

    func acknowledged(_ number: Int) {
        count("acknowledged")
        durable.insert(number)
        refusal = nil
        for index in subscribers.indices {
            guard let first = subscribers[index].firstOwed, number >= first, subscribers[index].wants(events[number]),
                subscribers[index].arrivals[number] == nil
            else { continue }
            subscribers[index].owed.insert(number)
        }
    }

    func refused(_ reason: String) {
        count("refused")
        refusal = reason
    }

    /// Returns the number of the subscriber.
    func willSubscribe(_ terms: Terms) -> Int {
        subscribers.append(Subscriber(terms: terms, earlier: terms.startsInThePast ? [] : durable))
        let index: Int = subscribers.count - 1
        if terms.pulls { pullQueues[index] = PullChecker(index, isOrdered: terms.isOrdered, of: self) }
        return index
    }

    func subscribed(_ index: Int) {
        count("subscribers")
        subscribers[index].firstOwed = subscribers[index].terms.startsInThePast ? 0 : events.count
        guard subscribers[index].terms.startsInThePast else { return }
        subscribers[index].owed = durable.filter {
            subscribers[index].wants(events[$0]) && subscribers[index].arrivals[$0] == nil
        }
    }

    /// Before a rewind to the oldest event is asked for. Returns what to call when it has succeeded.
    func willRewind(_ index: Int) -> () -> Void {
        subscribers[index].passes += 1
        subscribers[index].earlier = []
        let before: [Int: Int] = subscribers[index].arrivals
        return { [self] in
            count("rewinds")
            guard subscribers[index].firstOwed != nil else { return }
            subscribers[index].firstOwed = 0
            let subscriber: Subscriber = subscribers[index]
            subscribers[index].owed.formUnion(
                durable.filter { subscriber.wants(events[$0]) && subscriber.arrivals[$0] == before[$0] }
            )
        }
    }

    func stopped(_ index: Int, by stop: Stop, at time: Duration) {
        count("\(stop)")
        pullQueues[index]?.stopped(by: stop, at: time)
        subscribers[index].stops[stop] = subscribers[index].stops[stop] ?? events.count
    }

    func willEnd(_ stop: Stop, of index: Int) {
        subscribers[index].stops[stop] = nil
        pullQueues[index]?.willEnd(stop)
    }

    /// Nothing is owed to a subscriber that is about to be revoked, or that stays paused.
    func release(_ index: Int) { (subscribers[index].firstOwed, subscribers[index].owed) = (nil, []) }

    /// Notes a backup of the owner's cell. Returns what to call when it is restored, which takes the later events away.
    func backUpOwner() -> () -> Void {
        { [self, kept = durable] in
            durable = kept
            for index in subscribers.indices { subscribers[index].owed.formIntersection(kept) }
        }
    }

    /// A restore repeats events for the subscribers in the cell, and if it has the bus, uses sequences again.
    func restored(repeatingFor accounts: Set<AccountID>, hasBus: Bool) {
        count("restores")
        for index in subscribers.indices {
            let hasQueue: Bool = accounts.contains(subscribers[index].terms.account)
            if hasQueue || hasBus { pullQueues[index]?.restored(hasQueue: hasQueue, hasBus: hasBus) }
            if hasQueue {
                subscribers[index].passes += 1
            } else if hasBus {
                subscribers[index].groups = subscribers[index].groups.mapValues { ($0.sequence, $0.returns - 1) }
                for group in 0..<RetainedWorkload.groups where subscribers[index].groups[group] == nil {
                    subscribers[index].groups[group] = (0, -1)
                }
            }
        }
    }

    /// Reads a message that a subscriber has got, with the transformer `WITH_METADATA`.
    func event(in body: [UInt8], at index: Int) -> (number: Int, sequence: UInt64)? {
        let document: JSONObject? = JSONObject(untrusted: body)
        guard let number = document?["Data"]?.object?["detail"]?.object?["number"]?.integer,
            events.indices.contains(number),
            let sequence = document?["SystemMetadata"]?.object?["aws:SequenceNumber"]?.string.flatMap({ UInt64($0) })
        else {
            found.append("subscriber \(index) got \(String(decoding: body, as: UTF8.self))")
            return nil
        }
        return (number, sequence)
    }

    private func arrived(_ number: Int, at index: Int) {
        count("arrived")
        subscribers[index].owed.remove(number)
        subscribers[index].arrivals[number, default: 0] += 1
    }

    /// A consumer has received an event from a pull queue. Its ``PullChecker`` checks repetitions and order.
    func pulled(_ number: Int, by index: Int) {
        arrived(number, at: index)
        report(prohibition(of: number, at: subscribers[index]), of: number, at: index)
    }

    /// A consumer has received a message from a queue with copies.
    func saw(_ body: [UInt8], as message: MessageID, by index: Int) {
        guard subscribers[index].messages.insert(message).inserted,
            let (number, sequence) = event(in: body, at: index)
        else { return }
        arrived(number, at: index)
        subscribers[index].undeleted.append(number)
        var group: (sequence: UInt64, returns: Int) = subscribers[index].groups[events[number].group] ?? (0, 0)
        group = (sequence, group.returns + (sequence <= group.sequence ? 1 : 0))
        subscribers[index].groups[events[number].group] = group
        report(fault(of: number, at: subscribers[index], returns: group.returns), of: number, at: index)
    }

    private func report(_ fault: String?, of number: Int, at index: Int) {
        guard let fault else { return }
        found.append("subscriber \(index) of \(subscribers[index].terms.account) got event \(number) \(fault)")
    }

    /// A consumer has tried to delete what it has received. A message that was not deleted may come again, after a crash as a new one.
    func deleted(by index: Int, isConfirmed: Bool) {
        let numbers: [Int] = subscribers[index].undeleted
        subscribers[index].undeleted = []
        guard !isConfirmed else { return }
        for number in numbers { subscribers[index].doubts[number, default: 0] += 1 }
        for group in Set(numbers.map { events[$0].group }) { subscribers[index].groups[group]?.returns -= 1 }
    }

    private func prohibition(of number: Int, at subscriber: Subscriber) -> String? {
        if !subscriber.wants(events[number]) { return "against its filter or a Deny" }
        if subscriber.earlier.contains(number) { return "from before its start" }
        for stop in Stop.allCases where subscriber.stops[stop].map({ number >= $0 }) == true {
            return "while it was \(stop)"
        }
        return nil
    }

    private func fault(of number: Int, at subscriber: Subscriber, returns: Int) -> String? {
        if let prohibition = prohibition(of: number, at: subscriber) { return prohibition }
        let allowed: Int = subscriber.passes + subscriber.doubts[number, default: 0]
        if subscriber.arrivals[number, default: 0] > allowed { return "too often" }
        return subscriber.terms.isOrdered && returns >= subscriber.passes ? "out of order" : nil
    }

    func violations(at world: World) -> [String] {
        defer { found = [] }
        return found + subscribers.indices.flatMap { pullQueues[$0]?.violations() ?? [] }
    }

    func violationsOnceSettled(at world: World) -> [String] {
        let missing: [String] = subscribers.indices.compactMap { index in
            guard let first = subscribers[index].owed.min() else { return nil }
            let (count, account): (Int, AccountID) = (subscribers[index].owed.count, subscribers[index].terms.account)
            return "subscriber \(index) of \(account) lacks \(count) events, from event \(first) on"
        }
        let pulled: [String] = subscribers.indices.flatMap { pullQueues[$0]?.violationsOnceSettled() ?? [] }
        return missing + pulled + (refusal.map { ["the publisher is refused without a fault: \($0)"] } ?? [])
    }
}
