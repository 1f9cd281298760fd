import EventModel
import SansIO
import StackResources

/// How an update changes the events that a rule, an archive, a pipe or a mapping passes on. It may see a change where there is none.
struct RuleChange {
    private static let pipe: String = "AWS::Pipes::Pipe"
    private static let mapping: String = "AWS::Lambda::EventSourceMapping"

    /// Whether it may begin to match some events, or gains a target.
    let widens: Bool
    /// Whether it may stop matching some events, or loses a target.
    let narrows: Bool
    /// Nil unless it is a rule that both gains and loses, which no order of the updates can put before and after another such rule.
    let exchange: Exchange?

    /// A rule before and after its update.
    struct Exchange {
        fileprivate let bus: JSONValue
        fileprivate let before: [MatchedEvents]
        fileprivate let after: [MatchedEvents]
        fileprivate let lostTargets: [JSONValue]
        fileprivate let gainedTargets: [JSONValue]

        /// Whether the other rule takes over events or a target from this one.
        func handsOver(to other: Exchange) -> Bool {
            guard bus == other.bus else { return false }
            let movesTarget: Bool = lostTargets.contains(where: other.gainedTargets.contains)
            let kept: [MatchedEvents] = movesTarget ? [] : after + other.before
            return before.contains { (events: MatchedEvents) -> Bool in
                other.after.contains { events.meets($0, outside: kept) }
            }
        }
    }

    /// Nil for other types. After an interruption, the resource may have any of the `versions`.
    init?(of type: String, from versions: [JSONObject], to wanted: JSONObject) {
        guard [Activity.rule, Activity.archive, Self.pipe, Self.mapping].contains(type) else { return nil }
        widens = versions.contains { !Self.covers($0, wanted, of: type) }
        narrows = versions.contains { !Self.covers(wanted, $0, of: type) }
        exchange = type == Activity.rule && widens && narrows ? Self.exchange(from: versions, to: wanted) : nil
    }

    private static func exchange(from versions: [JSONObject], to wanted: JSONObject) -> Exchange {
        // An interrupted command may not have written what it intended.
        let formers: [JSONObject] = versions.filter {
            !covers($0, wanted, of: Activity.rule) || !covers(wanted, $0, of: Activity.rule)
        }
        let (had, gets): ([JSONValue], [JSONValue]) = (formers.flatMap(targets), targets(in: wanted))
        return Exchange(
            bus: wanted["EventBusName"] ?? "default",
            before: formers.flatMap { events(of: Activity.rule, in: $0) },
            after: events(of: Activity.rule, in: wanted),
            lostTargets: had.filter { !gets.contains($0) },
            gainedTargets: gets.filter { !had.contains($0) }
        )
    }

    private static func targets(in properties: JSONObject) -> [JSONValue] {
        (properties["Targets"]?.array ?? []).compactMap { $0.object?["Arn"] }
    }

    /// Additions come before removals: 0 if it only adds, 2 if it only removes, and otherwise 1.
    var turn: Int { widens == narrows ? 1 : widens ? 0 : 2 }

    /// The ARN of the queue of a pipe or a mapping; nil for other types.
    static func queue(of type: String, in properties: JSONObject) -> JSONValue? {
        type == pipe ? properties["Source"] : type == mapping ? properties["EventSourceArn"] : nil
    }

    /// A pipe or a mapping deletes the messages that match none of them.
    static func filters(in properties: JSONObject) -> [JSONValue] {
        (properties["SourceParameters"]?.object ?? properties)["FilterCriteria"]?.object?["Filters"]?.array ?? []
    }

    private static func covers(_ wide: JSONObject, _ narrow: JSONObject, of type: String) -> Bool {
        let passed: [MatchedEvents] = events(of: type, in: wide)
        return targets(in: narrow).allSatisfy(targets(in: wide).contains)
            && events(of: type, in: narrow).allSatisfy { (events: MatchedEvents) -> Bool in
                passed.contains { $0.covers(events) }
            }
    }

    private static func events(of type: String, in properties: JSONObject) -> [MatchedEvents] {
        guard properties["State"] != "DISABLED" else { return [] }
        let given: [JSONValue?] = [properties["EventPattern"]] + filters(in: properties).map { $0.object?["Pattern"] }
        let patterns: [JSONValue] = given.compactMap { $0 }.filter { !$0.isBlank }
        return patterns.isEmpty && type != Activity.rule ? [.all] : patterns.map { MatchedEvents(pattern: $0) }
    }
}
