import EventModel

/// One difference between two states of an edge.
package struct StateChange: Hashable, Sendable {
    package enum Action: String, Sendable {
        case add = "+"
        case change = "~"
        case remove = "-"
    }

    package var action: Action
    /// Such as `rule sales/up`, or `link`.
    package var subject: String
    /// One line for each field that differs, such as `State: "ENABLED" -> "DISABLED"`.
    package var details: [String]

    /// The change as a terminal shows it.
    package var lines: [String] { ["\(action.rawValue) \(subject)"] + details.map { "    \($0)" } }
}

extension EdgeState {
    /// What changes if this state replaces `former`. Empty exactly if the digests are equal.
    package func diff(from former: EdgeState) -> [StateChange] {
        let all = former.resources + resources
        // Most fleets have one account and one region on an edge. Without them, the diffs of such edges are equal.
        let showsPlace = all.contains { $0.account != all[0].account || $0.region != all[0].region }
        func subject(_ resource: DesiredResource) -> String {
            "\(resource.kind.rawValue) \(resource.path)\(showsPlace ? " (\(resource.account), \(resource.region))" : "")"
        }
        let old = Dictionary(former.resources.map { ($0.id, $0) }) { first, _ in first }
        let kept = Set(resources.map(\.id))
        var changes: [StateChange] = []
        for resource in resources {
            let before = old[resource.id]
            let details = Self.details(from: before?.shownFields ?? [:], to: resource.shownFields)
            guard before == nil || !details.isEmpty else { continue }
            changes.append(.init(action: before == nil ? .add : .change, subject: subject(resource), details: details))
        }
        for resource in former.resources where !kept.contains(resource.id) {
            changes.append(StateChange(action: .remove, subject: subject(resource), details: []))
        }
        let details = Self.details(from: former.link, to: link)
        return changes + (details.isEmpty ? [] : [StateChange(action: .change, subject: "link", details: details)])
    }

    private static func details(from old: JSONObject, to new: JSONObject) -> [String] {
        let keys = new.members.map(\.key) + old.members.map(\.key).filter { new[$0] == nil }
        return keys.compactMap { key in
            guard old[key]?.withSortedKeys.bytes != new[key]?.withSortedKeys.bytes else { return nil }
            return "\(key): \(old[key].map { "\(shown($0)) -> " } ?? "")\(new[key].map(shown) ?? "(none)")"
        }
    }

    /// Policies and patterns are JSON in a string, and easier to read without its escapes.
    private static func shown(_ value: JSONValue) -> String {
        guard let text = value.string, text.hasPrefix("{"), let document = try? JSONValue(parsing: text) else {
            return value.text
        }
        return document.text
    }
}

extension DesiredResource {
    /// The fields that the subject of a change does not show, with each target and attribute as a field of its own.
    fileprivate var shownFields: JSONObject {
        let named = [kind.shape.nameField] + (kind == .rule ? ["EventBusName"] : [])
        return JSONObject(
            fields.members.flatMap { field -> [JSONObject.Member] in
                if field.key == "Attributes", let members = field.value.object?.members, !members.isEmpty {
                    return members.map { .init(key: "Attributes.\($0.key)", value: $0.value) }
                }
                if field.key == "Targets", let targets = field.value.array, !targets.isEmpty {
                    return targets.enumerated().map { .init(key: "Targets[\($0.offset)]", value: $0.element) }
                }
                return named.contains(field.key) ? [] : [field]
            }
        )
    }
}
