import EventModel
import Replication
import SansIO
import Yams

/// What an operator calls a setting: the name of an entry, or of a key within its value, such as `gateway.enabled`.
struct SettingName {
    let text: String
    /// The name of the entry.
    let entry: String
    /// The keys within the entry's value.
    private let path: [Substring]

    private static let maximumBytes: Int = 256 << 10
    private static let maximumDepth: Int = 8

    /// Whether a name stands for several settings, such as `quotas` or `endpoints`.
    static func isGroup(_ text: String) -> Bool {
        text.isEmpty || SharedSettings.sections.contains(text)
            || SharedSettings.values.contains { $0.hasPrefix(text + ".") }
    }

    init(_ text: String) throws(SettingsRefusal) {
        guard text.utf8.count <= 128, text.wholeMatch(of: #/[A-Za-z0-9]+(\.[A-Za-z0-9-]+){0,3}/#) != nil else {
            throw SettingsRefusal("the name of a setting looks like limits.rulesPerBus; a list is set as a whole")
        }
        guard !Self.isGroup(text) else { throw SettingsRefusal("\(text) is a section: name one of its keys") }
        let keys: [Substring] = text.split(separator: ".")
        guard SharedSettings.covers(text) else {
            let closest: String? = Suggestion.closest(to: text, among: SharedSettings.values)
            throw SettingsRefusal(
                "\(text) is not a shared setting\(closest.map { "; did you mean '\($0)'?" } ?? ".") Accounts, and "
                    + "the settings that each node has for itself, are changed in its file"
            )
        }
        self.text = text
        path = Array(keys.dropFirst(SharedSettings.values.contains(String(keys[0])) ? 1 : 2))
        entry = keys.dropLast(path.count).joined(separator: ".")
    }

    /// Nil if it is not set.
    func value(in state: CellState) throws -> JSONValue? {
        let whole: JSONValue? = try state.value(of: entry).map { try JSONValue(parsing: $0) }
        return path.reduce(whole) { $0?.object?[String($1)] }
    }

    /// The entry with a new value for this name, in the form that the same value in a file has.
    func setting(to value: JSONValue?, in state: CellState) throws -> Setting {
        let whole: JSONValue? = try state.value(of: entry).map { try JSONValue(parsing: $0) }
        let part: JSONValue? = try value.map { try canonical($0, depth: 0) }
        let result: String? = SharedSettings.replacing(path[...], in: whole, with: part)?.text
        guard result?.utf8.count ?? 0 <= Self.maximumBytes else {
            throw SettingsRefusal("\(entry) would exceed \(Self.maximumBytes >> 10) KB; change it in a file")
        }
        return Setting(name: entry, value: result)
    }

    private func canonical(_ value: JSONValue, depth: Int) throws(SettingsRefusal) -> JSONValue {
        guard depth <= Self.maximumDepth else { throw SettingsRefusal("the value of \(text) is nested too deeply") }
        guard !value.isNull else { throw SettingsRefusal("\(text) has a key or an entry without a value") }
        if let elements = value.array {
            return .array(
                try elements.map { element throws(SettingsRefusal) in try canonical(element, depth: depth + 1) }
            )
        }
        guard let object = value.object else { return .string(value.string ?? value.text) }
        var members: [JSONObject.Member] = []
        for member in object.members.sorted(by: { $0.key < $1.key }) {
            guard member.key != members.last?.key else {
                throw SettingsRefusal("\(member.key.shownKey) stands twice in the value of \(text)")
            }
            if let kept = SettingDeclaration.of(entry)?.localKeys[member.key],
                kept == nil || kept != member.value.string
            {
                let advice: String = kept.map { "write '\($0)'" } ?? "leave it out"
                throw SettingsRefusal("`\(member.key)` of \(entry) stays in the file of each member: \(advice) here")
            }
            members.append(JSONObject.Member(key: member.key, value: try canonical(member.value, depth: depth + 1)))
        }
        return .object(JSONObject(members))
    }
}

/// The value of a setting on a command line.
package enum SettingText {
    /// Reads YAML or JSON.
    package static func parse(_ text: String) throws(SettingsRefusal) -> JSONValue {
        let node: Node?
        do { node = try YAMLText.compose(text) } catch {
            throw SettingsRefusal("the value cannot be used: \(error.problems.joined(separator: "; "))")
        }
        guard let node, node.null == nil else {
            throw SettingsRefusal("the value is empty; `busbar config unset` returns a setting to its default")
        }
        if let warning = (YAMLText.tagProblems(in: node) + YAMLText.warnings(about: node)).first {
            throw SettingsRefusal("the value's \(warning)")
        }
        return SharedSettings.json(FileNode(node), replacing: [:])
    }

    /// A text that ``parse(_:)`` reads as the same value.
    package static func show(_ value: JSONValue) -> String {
        if let elements = value.array { return "[\(elements.map(show).joined(separator: ", "))]" }
        if let object = value.object {
            let members: [String] = object.members.map { "\(show(.string($0.key))): \(show($0.value))" }
            return "{\(members.joined(separator: ", "))}"
        }
        guard let text = value.string, text.wholeMatch(of: #/[A-Za-z0-9][A-Za-z0-9_.\/-]*/#) != nil,
            text.lowercased() != "null"
        else { return value.text }
        return text
    }
}
