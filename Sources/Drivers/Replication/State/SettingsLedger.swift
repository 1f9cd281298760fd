import EventModel

/// What the cell state knows about its settings besides their values. It is one entry, so a single node can read it before its
/// store opens.
package struct SettingsLedger: Equatable, Sendable {
    package static let key: String = "cell/settings"

    /// The settings whose last change came from a command or a restore, sorted by name. They outlast the files that lack them.
    package private(set) var held: [Setting] = []
    /// The settings in the file of a single node, as it has last read them; nil in a cell, and until the node has needed a ledger.
    package var file: [Setting]?
    /// The sealed credentials of the offsite backup.
    package var bucketAccess: String?

    package init() {}

    /// Nil if the entry is corrupt.
    package init?(in state: CellState) {
        guard let text = state.entries[Self.key] else { return }
        guard let object = JSONValue.object(in: text), let held = object["held"]?.elements(Self.setting) else {
            return nil
        }
        self.held = held
        file = object["file"]?.elements(Self.setting)
        bucketAccess = object["bucketAccess"]?.string
    }

    package func holds(_ name: String) -> Bool { held.contains { $0.name == name } }

    mutating func hold(_ setting: Setting) {
        release(setting.name)
        held.append(setting)
        held.sort { $0.name < $1.name }
    }

    mutating func release(_ name: String) { held.removeAll { $0.name == name } }

    /// Nil if there is nothing to store.
    var text: String? {
        guard self != SettingsLedger() else { return nil }
        var object: JSONObject = ["held": .array(held.map(Self.json))]
        object["file"] = file.map { .array($0.map(Self.json)) }
        object["bucketAccess"] = bucketAccess.map(JSONValue.string)
        return JSONValue.object(object).text
    }

    private static func json(_ setting: Setting) -> JSONValue {
        var object: JSONObject = ["name": .string(setting.name)]
        object["value"] = setting.value.map(JSONValue.string)
        return .object(object)
    }

    private static func setting(_ json: JSONValue) -> Setting? {
        json.object?["name"]?.string.map { Setting(name: $0, value: json.object?["value"]?.string) }
    }
}

extension JSONValue {
    /// Nil unless a text is a JSON object.
    static func object(in text: String) -> JSONObject? {
        do { return try JSONValue(parsing: text).object } catch { return nil }
    }
}
