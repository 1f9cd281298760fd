import Delivery
import RetainedModel
import Router
import StorePorts

extension StoryCause {
    func inOrder(_ target: EventStory.TargetPart, _ rule: EventStory.RulePart, _ arrival: EventStory.Arrival) -> Cause {
        let text: Prose =
            "Rule \(rule: rule, of: arrival) is ordered, so the delivery to \(place: target.arn) waits for "
        guard let blocker = target.blocker, !target.awaitsEarlierRevision else {
            let earlier: Prose = "the events that were accepted before the target or the rule's order was changed."
            return Cause(
                kind: .ordered,
                text: text + earlier,
                advice: "fix the target; \(code: "`busbar top`") shows its last failure."
            )
        }
        return Cause(
            kind: .ordered,
            text: text + "event \(name: blocker), which has the same key.",
            advice: "ask why that one has not arrived: \(command: "busbar explain \(blocker)")"
        ).offering(.explain, blocker)
    }
}

extension EventStory {
    /// Each costs up to two reads of the store.
    private static let mostBlockers: Int = 20

    /// The ID of a stored event of either kind of bus.
    private static func id(of event: [UInt8]) -> String? {
        RetainedDocument(stored: event)?[.eventID]
            ?? StoredEvent.Head(of: event).flatMap { EnvelopeMember.id.text(in: event, from: $0.end) }
    }

    /// Adds the earlier events for which deliveries of ordered rules wait.
    func findBlockers(in router: EventRouter, completion: @escaping (EventStory) -> Void) {
        var paths: [WritableKeyPath<EventStory, TargetPart>] = []
        for (index, arrival) in arrivals.enumerated() {
            for (place, rule) in arrival.rules.enumerated() {
                for (number, target) in rule.targets.enumerated()
                where target.outcome == .waiting && router.targets.isOrdered(target.key) {
                    paths.append(\.arrivals[index].rules[place].targets[number])
                }
            }
        }
        var story = self
        func look(_ rest: ArraySlice<WritableKeyPath<EventStory, TargetPart>>) {
            guard let path = rest.first, let last = story[keyPath: path].deliveries.last else {
                return completion(story)
            }
            router.targets.delivery.blocker(of: DeliveryRef(event: last.sequence, target: last.target)) { event in
                if let id: String = event.flatMap(Self.id(of:)) {
                    story[keyPath: path].blocker = id
                    story[keyPath: path].notes.append("waits for event \(id), which has the same key")
                }
                look(rest.dropFirst())
            }
        }
        look(paths.prefix(Self.mostBlockers))
    }
}
