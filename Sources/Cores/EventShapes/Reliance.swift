import EventModel
import EventPattern
import SansIO

/// What a filter and some expressions need of events.
package struct Reliance {
    /// Further branches are not searched for a field that stands in for another.
    private static let comparedBranches: Int = 64

    /// Nil matches every event.
    package let pattern: Pattern?
    private let text: String?
    /// What the expressions read. They need one field of each list.
    package let choices: [[TextKey]]

    package init(pattern text: String?, choices: [[TextKey]] = [], work: WorkBudget) {
        (self.text, self.choices) = (text, choices)
        pattern = text.flatMap { Self.parse($0, work: work) }
    }

    package static func parse(_ text: String, work: WorkBudget) -> Pattern? {
        if case .success(let pattern) = Result(catching: { try Pattern.parse(text, mode: .stored, work: work) }) {
            return pattern
        }
        return nil
    }

    /// False also if the work runs out.
    package static func matches(_ pattern: Pattern?, _ event: [UInt8], work: WorkBudget) -> Bool {
        guard let pattern else { return true }
        guard case .success(let found) = Result(catching: { try pattern.explain(event, branches: 0, work: work) })
        else { return false }
        return found?.matches == true
    }

    /// Whether the expressions need a field that has changed in an event. `types` are those of the event.
    package func expressionsNeed(_ name: TextKey, types: (TextKey) -> FieldTypes) -> Bool {
        choices.contains { $0.contains(name) && (!types(name).isEmpty || $0.allSatisfy { types($0).isEmpty }) }
    }

    /// Whether `$or` lets another field of an event stand in for one of those that it has `lost`.
    ///
    /// That field must have the former type, and its branch all other conditions of a branch of the lost one.
    package func hasStandIn(for name: TextKey, was: FieldTypes, lost: Set<TextKey>, types: (TextKey) -> FieldTypes)
        -> Bool
    {
        guard let pattern, pattern.branches.count > 1 else { return false }
        let names: [TextKey] = pattern.paths.map { TextKey(String(decoding: $0, as: UTF8.self)) }
        func field(_ condition: Pattern.Condition) -> TextKey { names[condition.path] }
        let branches: [Set<Pattern.Condition>] = pattern.branches.prefix(Self.comparedBranches).map { branch in
            Set(
                branch.conditions.map { pattern.conditions[Int($0)] }.filter {
                    !$0.alternatives.allSatisfy(\.isAbsence)
                }
            )
        }
        let intact: [Set<Pattern.Condition>] = branches.filter { !$0.contains { lost.contains(field($0)) } }
        return branches.contains { branch in
            guard branch.contains(where: { field($0) == name }) else { return false }
            let rest: Set<Pattern.Condition> = branch.filter { !lost.contains(field($0)) }
            return intact.contains { other in
                other.isSuperset(of: rest)
                    && other.subtracting(rest).contains { !types(field($0)).isDisjoint(with: was) }
            }
        }
    }

    /// The pattern without its conditions on some fields; nil if that matches every event.
    package func pattern(without names: Set<TextKey>, work: WorkBudget) -> Pattern? {
        guard let text, case .success(.object(let whole)) = Result(catching: { try JSONValue(parsing: text) }),
            let kept = Self.conditions(of: whole, below: "", keeping: { !names.contains($0) })
        else { return nil }
        return Self.parse(JSONValue.object(kept).text, work: work)
    }

    /// The pattern with only its conditions on some fields; nil if an event can match without one.
    package func pattern(on names: Set<TextKey>, work: WorkBudget) -> Pattern? {
        let all: [TextKey] = pattern?.paths.map { TextKey(String(decoding: $0, as: UTF8.self)) } ?? []
        return pattern(without: Set(all).subtracting(names), work: work)
    }

    private static func conditions(of pattern: JSONObject, below prefix: String, keeping isKept: (TextKey) -> Bool)
        -> JSONObject?
    {
        var members: [JSONObject.Member] = []
        for member in pattern.members {
            let (key, path): (String, String) = (member.key, prefix + member.key)
            if TextKey(key) == "$or", let branches = member.value.array {
                let kept: [JSONObject] = branches.compactMap(\.object).compactMap {
                    conditions(of: $0, below: prefix, keeping: isKept)
                }
                if kept.count == branches.count {
                    members.append(.init(key: key, value: .array(kept.map { .object($0) })))
                }
            } else if let inner = member.value.object {
                guard let kept = conditions(of: inner, below: path + ".", keeping: isKept) else { continue }
                members.append(.init(key: key, value: .object(kept)))
            } else if isKept(TextKey(path)) {
                members.append(member)
            }
        }
        return members.isEmpty ? nil : JSONObject(members)
    }
}
