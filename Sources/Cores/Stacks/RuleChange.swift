import EventModel
import SansIO
import StackResources

/// How an update changes the events that a rule or an archive takes from its bus. It compares the JSON of patterns, so it may see a
/// change where there is none.
struct RuleChange {
    private struct Side {
        /// Nil if nothing matches.
        let pattern: JSONValue?
        let targets: [JSONValue]

        init(of type: String, _ properties: JSONObject) {
            let everything: JSONValue? = type == Activity.archive ? .object(JSONObject()) : nil
            let given: JSONValue? = properties["EventPattern"].flatMap { $0.isBlank ? nil : $0 }
            pattern = properties["State"] == "DISABLED" ? nil : given ?? everything
            targets = (properties["Targets"]?.array ?? []).compactMap { $0.object?["Arn"] }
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
    var narrows: Bool { formers.contains { !Self.covers(wanted.pattern, $0.pattern) } }

    /// Whether it may give up events that the other takes over. If it changes first, neither has them in between.
    func mayHandEvents(to other: RuleChange) -> Bool {
        type == other.type
            && formers.contains { (former: Side) -> Bool in
                guard !Self.excludes(former.pattern, other.wanted.pattern) else { return false }
                return other.formers.contains { (otherFormer: Side) -> Bool in
                    let narrows: Bool =
                        !Self.covers(wanted.pattern, former.pattern)
                        && !Self.covers(wanted.pattern, other.wanted.pattern)
                    let widens: Bool =
                        !Self.covers(otherFormer.pattern, other.wanted.pattern)
                        && !Self.covers(otherFormer.pattern, former.pattern)
                    let isMoved: (JSONValue) -> Bool = {
                        (narrows || !wanted.targets.contains($0)) && other.wanted.targets.contains($0)
                            && (widens || !otherFormer.targets.contains($0))
                    }
                    return (narrows && widens) || former.targets.contains(where: isMoved)
                }
            }
    }

    /// Whether every event that matches `narrow` matches `wide`.
    private static func covers(_ wide: JSONValue?, _ narrow: JSONValue?) -> Bool {
        guard let narrow else { return true }
        guard let wide else { return false }
        if let fields = wide.object, let others = narrow.object {
            return fields.members.allSatisfy { others[$0.key] != nil && covers($0.value, others[$0.key]) }
        }
        guard let alternatives = wide.array, let fewer = narrow.array else { return wide == narrow }
        return fewer.allSatisfy(alternatives.contains)
    }

    /// Whether they have a field with different lists of plain strings. Only an event with an array there can match both.
    private static func excludes(_ one: JSONValue?, _ other: JSONValue?) -> Bool {
        guard let one, let other else { return true }
        if let fields = one.object, let others = other.object {
            return fields.members.contains { others[$0.key] != nil && excludes($0.value, others[$0.key]) }
        }
        guard let values = one.array, let others = other.array, !one.hasSecret, !other.hasSecret else { return false }
        return (values + others).allSatisfy { $0.string != nil } && !values.contains(where: others.contains)
    }
}

extension Entry {
    /// What its restoration does; nil unless it is a rule or an archive.
    var undoingOfRule: RuleChange? { RuleChange(of: type, from: attempts.map(\.properties), to: earliest.properties) }
}
