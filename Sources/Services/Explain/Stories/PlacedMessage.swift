import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// The message of a delivery in the queue that had it last: that of the target, or a dead-letter queue.
struct PlacedMessage: Sendable, Equatable {
    /// The ARN of the queue.
    var queue: String
    /// The ARN of the queue where consumers received the message too often, if it came here for that reason.
    var source: String?
    /// When a consumer received it here last.
    var received: Timestamp?
    /// How it left the queue, as the end of a sentence; nil if the history does not tell.
    var end: String?
    /// When a consumer deleted it here.
    var deleted: Timestamp?
    /// What a mapping or a pipe did with it here last.
    var polled: PollOutcome?
    /// Whether the queue has the message at present; nil if that is not known.
    var isThere: Bool?
    /// The ARN of the kept queue that has the message, if it has expired in this one.
    var expiredTo: String?
    /// When the retention of a kept letter ends, by the wall clock; nil unless the letter was found.
    var keptUntil: Timestamp?
    /// The ID of a letter that the event's ID does not select; nil unless the letter was found.
    var letterID: String?

    /// Nil unless the message is a kept letter.
    var keptQueue: QueueKey? { ARN(queue).flatMap { QueueKey($0) }.flatMap { $0.isKept ? $0 : nil } }

    /// Whether the queue does not have it any more.
    var isGone: Bool { end != nil || isThere == false }
}

extension EventStory.TargetPart {
    /// Releases that keep no letters record no expiry.
    static let presumedExpiry: String = "it became too old for another attempt, and the target has no dead-letter queue"

    /// Whether the delivery is over, but the history does not say how it ended.
    fileprivate var lacksEnd: Bool { outcome == .unknown || (outcome == .dropped && notes.last == Self.presumedExpiry) }

    fileprivate mutating func noteKept(in queue: QueueKey, until end: Timestamp?) {
        outcome = .deadLettered
        notes.removeAll { $0 == Self.presumedExpiry }
        placed = PlacedMessage(queue: queue.description, keptUntil: end)
    }

    /// Removes what happened in a queue that the asker may not see.
    mutating func forgetConsumers() {
        placed = destination.map { PlacedMessage(queue: $0) }
        (received, deleted) = ([], nil)
        notes = notes.filter { !consumerNotes.contains($0) }
    }

    /// Follows the message of the delivery through the queues.
    mutating func follow(_ facts: [HistoryFact.Consumption]) {
        let isQueue = ARN(arn)?.service == "sqs"
        if placed == nil, isQueue, outcome == .delivered { placed = PlacedMessage(queue: arn) }
        let start = notes.count
        defer { consumerNotes.formUnion(notes[start...]) }
        for fact in facts {
            // The fact that brought the message there can be missing.
            var present = placed.flatMap { $0.queue == fact.queue ? $0 : nil } ?? PlacedMessage(queue: fact.queue)
            let isOfTarget = fact.queue == arn && outcome == .delivered
            let (time, place) = (EventStory.text(fact.at), ARN(fact.queue)?.resource ?? fact.queue)
            switch fact.kind {
            case .received where isOfTarget:
                received.append(fact.at)
                present.received = fact.at
            case .received:
                present.received = fact.at
                notes.append("\(time) a consumer received the message from queue \(place)")
            case .deleted:
                (present.deleted, present.end) = (fact.at, "a consumer deleted it there at \(time)")
                if isOfTarget {
                    deleted = fact.at
                } else {
                    notes.append("\(time) a consumer deleted it in queue \(place)")
                }
            case .removed where present.end == nil:
                present.end = "busbar dlq purged it or sent it elsewhere at \(time)"
                notes.append("\(time) busbar dlq removed it from queue \(place)")
            case .receivedTooOften:
                let next = fact.next ?? "(unknown)"
                present = PlacedMessage(queue: next, source: fact.queue)
                notes.append("\(time) received too often, and moved to the dead-letter queue \(next)")
            case .moved:
                present = PlacedMessage(queue: fact.next ?? "(unknown)")
                notes.append("\(time) moved to queue \(present.queue)")
            case .polled:
                present.polled = fact.next.flatMap(PollOutcome.init(text:))
                if let outcome = present.polled { notes.append("\(time) \(outcome.summary)") }
            default: break
            }
            placed = present
        }
    }
}

/// Asks queues whether they still have the messages of a story. Purges, and the end of the retention period, leave no other trace.
struct MessageCheck {
    let router: EventRouter
    /// The most messages. One question is a read of the store.
    private static let limit = 20

    private struct Place {
        var arrival: Int
        var rule: Int
        var target: Int
        var queue: QueueKey
        var key: MessageKey
        /// Where to look next if the queue lacks the message.
        var alternatives: [QueueKey] = []
    }

    func complete(_ story: EventStory, completion: @escaping (EventStory) -> Void) {
        var chosen: ArraySlice<Place> = places(in: story).prefix(Self.limit)
        for index in chosen.indices {
            let queue: QueueKey = chosen[index].queue
            chosen[index].alternatives = queue.isKept ? renamedQueues(of: queue) : [queue.keptQueue]
        }
        look(chosen, story, completion)
    }

    /// The kept queue of a deleted bus can get another name when that bus is created again.
    func renamedQueues(of queue: QueueKey) -> [QueueKey] {
        guard let origin = queue.keptOrigin else { return [] }
        let all: [QueueKey] = router.queues.wholeKeptQueues(of: queue.account).map { $0.key }
        return all.filter { $0 != queue && $0.region == queue.region && $0.keptOrigin == origin }.suffix(Self.limit)
    }

    private func places(in story: EventStory) -> [Place] {
        var places: [Place] = []
        for (arrival, one) in story.arrivals.enumerated() {
            for (rule, part) in one.rules.enumerated() {
                for (target, delivery) in part.targets.enumerated() {
                    guard let last = delivery.deliveries.last, let queue = Self.queue(of: delivery, in: one),
                        router.catalog.state.accounts.contains(queue.account)
                    else { continue }
                    let key = MessageKey(major: last.sequence, minor: last.target)
                    places.append(Place(arrival: arrival, rule: rule, target: target, queue: queue, key: key))
                }
            }
        }
        return places
    }

    private static func queue(of delivery: EventStory.TargetPart, in arrival: EventStory.Arrival) -> QueueKey? {
        if let message = delivery.placed {
            return message.end == nil ? ARN(message.queue).flatMap { QueueKey($0) } : nil
        }
        // A crash can take the last records of the history, but not the letter.
        guard delivery.lacksEnd, let bus = BusAddress(arn: arrival.bus) else { return nil }
        return QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account)
    }

    private func look(
        _ places: ArraySlice<Place>,
        _ story: EventStory,
        _ completion: @escaping (EventStory) -> Void
    ) {
        guard let place = places.first else { return completion(story) }
        router.queues.look(for: place.key, in: place.queue) { result in
            var story = story
            let isThere: Bool? =
                switch result {
                case .success(let message): message != nil
                case .failure(.noSuchQueue): false
                case .failure: nil
                }
            var next: Place = place
            if isThere == false, let queue = next.alternatives.popLast() {
                next.queue = queue
                return look([next] + places.dropFirst(), story, completion)
            }
            if place.queue.expiredFrom != nil, isThere == true {
                story.arrivals[place.arrival].rules[place.rule].targets[place.target].placed?.expiredTo =
                    place.queue.description
            } else if place.queue.isKept, case .success(let letter?) = result {
                let part: QueueKey = letter.receiver.map(place.queue.partition(for:)) ?? place.queue
                let end: Timestamp? = router.keptLetters.end(ofLetterFrom: letter.sentAt, in: part)
                story.arrivals[place.arrival].rules[place.rule].targets[place.target].noteKept(
                    in: place.queue,
                    until: end
                )
            }
            if case .success(let letter?) = result {
                let id: String? = letter.letterID(unlessOfEvent: story.arrivals[place.arrival].id)
                story.arrivals[place.arrival].rules[place.rule].targets[place.target].placed?.letterID = id
            }
            story.arrivals[place.arrival].rules[place.rule].targets[place.target].placed?.isThere = isThere
            look(places.dropFirst(), story, completion)
        }
    }
}
