import EventModel
import SansIO
import StackResources

/// How an update changes the events that a rule or an archive takes from its bus. It may see a change where there is none.
struct RuleChange {
    private struct Side {
        let events: MatchedEvents
        /// Their ARNs.
        let targets: [JSONValue]
        /// The targets with their inputs and parameters, and without what concerns only failures and access.
        let deliveries: [JSONValue]

        init(of type: String, _ properties: JSONObject) {
            targets = (properties["Targets"]?.array ?? []).compactMap { $0.object?["Arn"] }
            deliveries = (properties["Targets"]?.array ?? []).map { (target: JSONValue) -> JSONValue in
                var delivery: JSONObject = target.object ?? [:]
                for name in ["Id", "RetryPolicy", "DeadLetterConfig", "RoleArn"] { delivery[name] = nil }
                return .object(delivery)
            }
            if properties["State"] == "DISABLED" {
                events = .none
            } else if let pattern = properties["EventPattern"], !pattern.isBlank {
                events = MatchedEvents(pattern: pattern)
            } else {
                events = type == Activity.archive ? .all : .none
            }
        }
    }

    private let type: String
    /// After an interruption, the resource may have any of them.
    private let formers: [Side]
    private let wanted: Side

    /// Nil for other types.
    init?(of type: String, from versions: [JSONObject], to properties: JSONObject) {
        guard type == "AWS::Events::Rule" || type == Activity.archive else { return nil }
        self.type = type
        formers = versions.map { Side(of: type, $0) }
        wanted = Side(of: type, properties)
    }

    /// Whether it may stop matching some events.
    var narrows: Bool { formers.contains { !wanted.events.covers($0.events) } }
    /// Whether it may begin to match some events.
    var widens: Bool { formers.contains { !$0.events.covers(wanted.events) } }

    /// Whether a former target goes, or gets its events in another form.
    var changesTargets: Bool { formers.contains { !$0.deliveries.allSatisfy(wanted.deliveries.contains) } }
    var addsTargets: Bool { formers.contains { !wanted.targets.allSatisfy($0.targets.contains) } }

    /// Whether a former target goes that is not among the `leaving` resources.
    func losesTarget(besides leaving: [Entry]) -> Bool {
        let lost: [JSONValue] = formers.flatMap(\.targets).filter { !wanted.targets.contains($0) }
        guard !lost.isEmpty else { return false }
        let known: LingeringDenies = LingeringDenies(for: leaving)
        return lost.contains { !known.names(leaving: $0.string ?? "") }
    }

    /// Whether it may give up events that the other takes over. If it changes first, neither has them in between.
    func mayHandEvents(to other: RuleChange) -> Bool {
        guard type == other.type else { return false }
        return formers.contains { (former: Side) -> Bool in
            !former.events.excludes(other.wanted.events)
                && other.formers.contains { mayHand(from: former, to: other.wanted, after: $0) }
        }
    }

    private func mayHand(from former: Side, to taker: Side, after formerTaker: Side) -> Bool {
        let gives: Bool = !wanted.events.covers(former.events) && !wanted.events.covers(taker.events)
        let takes: Bool = !formerTaker.events.covers(taker.events) && !formerTaker.events.covers(former.events)
        guard !gives || !takes else { return true }
        return former.targets.contains { (target: JSONValue) -> Bool in
            taker.targets.contains(target) && (gives || !wanted.targets.contains(target))
                && (takes || !formerTaker.targets.contains(target))
        }
    }
}

extension Entry {
    /// What its restoration does; nil unless it is a rule or an archive. A secret pattern is known only to equal itself.
    var undoingOfRule: RuleChange? {
        func properties(_ settings: Settings) -> JSONObject {
            var result: JSONObject = settings.properties
            if let digest = settings.secrets["EventPattern"] { result["EventPattern"] = digest }
            return result
        }
        return RuleChange(of: type, from: attempts.map(properties), to: properties(earliest))
    }
}
