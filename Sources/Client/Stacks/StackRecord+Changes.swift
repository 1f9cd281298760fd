import EventModel
import SansIO
import StackResources

extension Settings {
    /// The properties that differ. The order of members counts only where it changes what a pattern matches.
    func changes(from former: Settings) -> [String] {
        guard self != former else { return [] }
        let added: [String] = former.properties.members.map(\.key).filter { properties[$0] == nil }
        return (properties.members.map(\.key) + added).filter { (name: String) -> Bool in
            properties[name].map(Self.sorted) != former.properties[name].map(Self.sorted)
                || digests(in: name) != former.digests(in: name)
                || (name == "EventPattern" && MatchedEvents.orderMatters(properties[name], former.properties[name]))
        }
    }

    private func digests(in property: String) -> JSONValue {
        Self.sorted(.object(JSONObject(secrets.members.filter { ($0.key + "/").hasBytePrefix(property + "/") })))
    }

    private static func sorted(_ value: JSONValue) -> JSONValue {
        if let elements = value.array { return .array(elements.map(sorted)) }
        guard let object = value.object else { return value }
        let members: [JSONObject.Member] = object.members.map { .init(key: $0.key, value: sorted($0.value)) }
        return .object(JSONObject(members.sorted { TextKey($0.key) < TextKey($1.key) }))
    }
}

extension StackRecord {
    /// Drops the entry of a resource that stays, so that no later resource gets its generated name.
    mutating func release(_ entry: Entry) {
        entries[entry.key] = nil
        guard ResourceTypes.named(entry.type)?.schema.naming != nil else { return }
        generations[TextKey(entry.origin)] = max(generations[TextKey(entry.origin)] ?? 0, entry.generation + 1)
    }
}
