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

    /// Whether the queue does not have it any more.
    var isGone: Bool { end != nil || isThere == false }
}

extension EventStory.TargetPart {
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
                present.end = "busbar dlq purge removed it at \(time)"
                notes.append("\(time) busbar dlq purge removed it from queue \(place)")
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
    }

    func complete(_ story: EventStory, completion: @escaping (EventStory) -> Void) {
        look(places(in: story).prefix(Self.limit), story, completion)
    }

    private func places(in story: EventStory) -> [Place] {
        var places: [Place] = []
        for (arrival, one) in story.arrivals.enumerated() {
            for (rule, part) in one.rules.enumerated() {
                for (target, delivery) in part.targets.enumerated() {
                    guard let message = delivery.placed, message.end == nil, let last = delivery.deliveries.last,
                        let queue = ARN(message.queue).flatMap({ QueueKey($0) }),
                        router.catalog.state.accounts.contains(queue.account)
                    else { continue }
                    let key = MessageKey(major: last.sequence, minor: last.target)
                    places.append(Place(arrival: arrival, rule: rule, target: target, queue: queue, key: key))
                }
            }
        }
        return places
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
            story.arrivals[place.arrival].rules[place.rule].targets[place.target].placed?.isThere = isThere
            look(places.dropFirst(), story, completion)
        }
    }
}
