import Delivery
import EventModel
import Router
import SansIO

/// Why an event waits in a retained bus for a subscriber whose target is not known to fail.
enum SubscriberWait: Equatable, Sendable {
    case paused
    case cannotRead(String)
    case behind

    /// The cause for an event that waits like this. To the other causes, it looks like a delivery in flight.
    static func cause(in arrivals: [EventStory.Arrival]) -> EventStory.Cause? {
        for arrival in arrivals {
            guard let name = arrival.subscriber?.name,
                let wait = arrival.rules.first?.targets.first?.subscriberWait
            else { continue }
            let start: Prose = "The event waits for subscriber \(name: name, of: arrival.bus)"
            let show: Prose = "\(code: "`busbar subscription show \(name)`") tells its state and its lag."
            switch wait {
            case .paused:
                let advice: Prose = "use \(code: "`busbar subscription resume \(name)`")."
                return EventStory.Cause(kind: .throttled, text: start + ", which is paused.", advice: advice)
            case .cannotRead(let reason):
                let text: Prose = "\(prose: start), which cannot read its bus: \(quote: reason)"
                return EventStory.Cause(kind: .throttled, text: text, advice: show)
            case .behind:
                return EventStory.Cause(kind: .underWay, text: start + ", which is behind.", advice: show)
            }
        }
        return nil
    }
}

extension EventStory.TargetPart {
    /// Notes that the position of a subscriber has not passed the event, and why.
    mutating func wait(for subscriber: SubscriberARN, in router: EventRouter, viewer: PayloadViewer) {
        outcome = .waiting
        let hold: SubscriberHold? = router.context.subscribers.hold(subscriber)
        if case .stopped = hold {
            (subscriberWait, code) = (.paused, "")
            notes.append("the subscriber is paused")
        } else if case .reading(let reason) = hold {
            (subscriberWait, code) = (.cannotRead(reason), "")
            notes.append("the subscriber cannot read its bus: \(reason)")
        } else if let reason = router.revision(of: subscriber).flatMap({ router.pause(of: $0) }) {
            (code, message, isPaused) = (DeliveryFailure.pauseCode, reason, true)
            notes.append(reason)
        } else if code.isEmpty, case .target(let failure) = hold, !failure.isPause {
            let origin: PayloadViewer.Origin = PayloadViewer.Origin(rule: subscriber.description)
            (code, message) = (failure.code, viewer.show(failure, from: origin))
            notes.append("last trouble of the target: \(code): \(message)")
        } else if code.isEmpty {
            subscriberWait = .behind
        }
    }
}

extension LocalStory {
    /// Adds the subscribers that have yet to read the event, of which the history knows nothing.
    func addingPending(
        of account: AccountID?,
        in router: EventRouter,
        where isVisible: (String) -> Bool,
        completion: @escaping (LocalStory) -> Void
    ) {
        // An event has another ID before and behind a retained bus.
        guard EventStory.isID(story.id), story.arrivals.allSatisfy({ $0.subscriber != nil }) else {
            return completion(self)
        }
        let known: Set<TextKey> = Set(story.arrivals.map { TextKey($0.bus) })
        let find = router.context.subscribers.findPending
        find(story.id, account, { !known.contains(TextKey($0.description)) && isVisible($0.description) }) { pending in
            var next: LocalStory = self
            for reader in pending.readers.sorted(by: { $0.subscriber.description < $1.subscriber.description }) {
                var part = EventStory.TargetPart(deliveries: [], id: "", arn: reader.target)
                part.wait(for: reader.subscriber, in: router, viewer: viewer)
                var arrival = EventStory.Arrival(
                    bus: reader.subscriber.description,
                    at: reader.time,
                    sender: reader.bus
                )
                arrival.id = story.id
                arrival.rules = [EventStory.RulePart(name: reader.subscriber.name, outcome: .matched, targets: [part])]
                next.story.arrivals.append(arrival)
            }
            if pending.unknown > 0 {
                let count: String =
                    pending.unknown == 1 ? "1 subscriber that is" : "\(pending.unknown) subscribers that are"
                next.story.notes.append(
                    "The event may also wait for \(count) behind. `busbar subscription list` shows them."
                )
            }
            completion(next)
        }
    }
}
