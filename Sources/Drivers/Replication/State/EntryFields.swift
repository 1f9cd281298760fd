import EventModel

/// The fields of an entry, which files and commands change one by one. Each quota and each tag is a field.
struct EntryFields {
    typealias Name = [String]

    static let active: Name = ["active"]
    private static let maps: [String] = ["quotas", "tags"]

    /// A value that is no JSON object is one field with an empty name.
    private(set) var values: [Name: String] = [:]
    private var maps: Set<String> = []

    init(_ text: String?) {
        guard let text else { return }
        guard let object = JSONValue.object(in: text) else {
            values[[]] = text
            return
        }
        for member in object.members {
            guard Self.maps.contains(member.key), let map = member.value.object else {
                values[[member.key]] = member.value.text
                continue
            }
            maps.insert(member.key)
            for inner in map.members { values[[member.key, inner.key]] = inner.value.text }
        }
    }

    subscript(name: Name) -> String? {
        get { values[name] }
        set { values[name] = newValue }
    }

    var isInactive: Bool { values[Self.active] == "false" }

    func names(differingFrom other: EntryFields) -> [Name] {
        Set(values.keys).union(other.values.keys).filter { values[$0] != other.values[$0] }
            .sorted { $0.lexicographicallyPrecedes($1) }
    }

    func only(_ names: [Name]) -> EntryFields {
        var fields: EntryFields = EntryFields(nil)
        for name in names { fields[name] = values[name] }
        return fields
    }

    var text: String {
        if let whole = values[[]] { return whole }
        func object(_ members: [String: String]) -> String {
            let texts: [String] = members.sorted { $0.key < $1.key }.map {
                "\(JSONValue.string($0.key).text):\($0.value)"
            }
            return "{\(texts.joined(separator: ","))}"
        }
        var members: [String: String] = [:]
        var inner: [String: [String: String]] = maps.reduce(into: [:]) { $0[$1] = [:] }
        for (name, value) in values {
            if name.count == 1 { members[name[0]] = value } else { inner[name[0], default: [:]][name[1]] = value }
        }
        return object(members.merging(inner.mapValues(object)) { $1 })
    }
}

extension IdentityPorts {
    /// The `present` value of an entry, with the fields that differ between `before` and `after` as they are in the latter.
    package func changing(_ key: String, _ present: String, from before: String?, to after: String) -> String {
        guard present != before, present != after else { return after }
        let wanted: EntryFields = EntryFields(after)
        var fields: EntryFields = EntryFields(present)
        for name in wanted.names(differingFrom: EntryFields(before)) { fields[name] = wanted[name] }
        return canonical(key, fields.text)
    }

    func deactivating(_ key: String, _ present: String) -> String {
        var fields: EntryFields = EntryFields(present)
        fields[EntryFields.active] = "false"
        return canonical(key, fields.text)
    }
}
