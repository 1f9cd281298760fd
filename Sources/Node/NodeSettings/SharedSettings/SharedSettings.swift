import EventModel
import Replication
import Yams

/// The settings that decide deliveries. In a cell they are entries of the cell state; all others belong to the node.
package enum SharedSettings {
    /// Settings that are shared as one value.
    static let values: [String] = SettingDeclaration.names { $0.scope == .cell }
    /// Sections whose keys are shared one by one.
    static let sections: [String] = SettingDeclaration.names { $0.scope == .cellByKey }

    /// Whether a place of the configuration file, such as `limits.rulesPerBus`, is shared.
    package static func covers(_ place: String) -> Bool { (SettingDeclaration.of(place)?.scope ?? .node) != .node }

    /// The settings that differ between two states, and that a leader reads only when it takes over.
    package static func needingRestart(from former: CellState, to next: CellState) -> [String] {
        let inForce: (CellState) -> [String: String] = {
            EntryKind.setting.entries(in: SuspendedSettings.entries(of: $0))
        }
        return inForce(former).keysDiffering(from: inForce(next))
            .map { EntryPath($0).name }.filter { (SettingDeclaration.of($0)?.reload ?? .restart) == .restart }
    }

    /// The entries of a file with errors. A truncated file lacks required keys, and must not remove the settings that it has lost.
    static func entries(of reading: ConfigurationFile.Reading, former: [String: String]) -> [String: String] {
        entries(of: reading.tree, former: former) { section in
            reading.isSound(section) && (reading.tree[section] != nil || reading.problems.isEmpty)
        }
    }

    /// The entries of a configuration file. A section that is not valid keeps its former ones.
    static func entries(of tree: FileNode, former: [String: String], isValid: (String) -> Bool) -> [String: String] {
        var entries = former.filter { entry in
            SettingKey.name(of: entry.key).map { !isValid(String($0.prefix { $0 != "." })) } ?? false
        }
        guard case .mapping(let fields) = tree.content else { return entries }
        for (section, node) in fields where isValid(section) {
            if values.contains(section) {
                let local: [String: String?] = SettingDeclaration.of(section)?.localKeys ?? [:]
                entries[EntryKind.setting.key(section)] = json(node, replacing: local).text
            } else if case .mapping(let fields) = node.content {
                for (name, node) in fields where covers("\(section).\(name)") {
                    entries[SettingKey.entry(of: "\(section).\(name)")] = json(node, replacing: [:]).text
                }
            }
        }
        return entries
    }

    /// Replaces the shared settings of a configuration. Its services then have no credentials.
    ///
    /// - Returns: what this version of the program cannot read.
    static func apply(_ entries: [String: String], to configuration: inout NodeConfiguration) throws -> [String] {
        let root: Node = try document(with: SettingKey.settings(in: EntryKind.setting.entries(in: entries)))
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: "/"))
        let reader = ConfigurationReader(root, path: "", problems: problems)
        let source = SettingSource(root: reader, environment: [:])
        for declaration in SettingDeclaration.all { declaration.readCopy?(source, &configuration) }
        reader.finish()
        return problems.remarks.map(\.description)
    }

    /// The YAML of a file that has `base` and these settings. A setting without a value is removed.
    static func document(_ base: JSONObject = [:], with settings: [Setting]) throws -> Node {
        var root: JSONValue? = .object(base)
        for setting in settings {
            let value: JSONValue? = try setting.value.map { try JSONValue(parsing: $0) }
            root = replacing(setting.name.split(separator: ".")[...], in: root, with: value)
        }
        return node(root ?? .object([:]))
    }

    /// Replaces or removes the value at a path of keys. A mapping goes with its last key.
    static func replacing(_ path: ArraySlice<Substring>, in whole: JSONValue?, with part: JSONValue?) -> JSONValue? {
        guard let key = path.first.map(String.init) else { return part }
        var object: JSONObject = whole?.object ?? [:]
        object[key] = replacing(path.dropFirst(), in: object[key], with: part)
        return object.members.isEmpty ? nil : .object(JSONObject(object.members.sorted { $0.key < $1.key }))
    }

    static func json(_ node: FileNode, replacing local: [String: String?]) -> JSONValue {
        switch node.content {
        case .nothing: return .null
        case .text(let text): return .string(text)
        case .list(let elements): return .array(elements.map { json($0, replacing: local) })
        case .mapping(let fields):
            var object: JSONObject = [:]
            for (key, value) in fields.sorted(by: { $0.key < $1.key }) {
                object[key] = local[key].map { $0.map(JSONValue.string) } ?? json(value, replacing: local)
            }
            return .object(object)
        }
    }

    static func node(_ value: JSONValue) -> Node {
        if let elements = value.array { return Node(elements.map(node)) }
        if let object = value.object { return Node(object.members.map { (Node($0.key), node($0.value)) }) }
        let scalar = Node(value.string ?? "")
        return scalar.null == nil ? scalar : Node(value.string ?? "", Yams.Tag(.str), .doubleQuoted)
    }
}
