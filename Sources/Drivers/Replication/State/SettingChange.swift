import EventModel
import SansIO

/// A record in the history of the settings.
package struct SettingChange: Equatable, Sendable {
    package static let key: String = "cell/settingsHistory"
    /// The changes of identities have their own entry, so that they do not push out those of settings.
    package static let identitiesKey: String = "cell/identityHistory"
    /// The number of records that the history keeps.
    package static let capacity: Int = 200

    package let time: Timestamp
    /// An admin user, or the file that was edited.
    package let author: String
    package let name: String
    /// JSON, which may be cut off; nil for the default.
    package let before: String?
    package let after: String?

    private static let maximumBytes: Int = 400

    init(time: Timestamp, author: String, name: String, before: String?, after: String?) {
        self.time = time
        self.author = Self.shortened(author)
        self.name = name
        self.before = before.map { Self.mayHaveSecrets(name) ? Self.hidden : Self.shortened($0) }
        self.after = after.map { Self.mayHaveSecrets(name) ? Self.hidden : Self.shortened($0) }
    }

    package static let hidden: String = "(not shown)"

    /// The URL of a function may contain a token.
    package static func mayHaveSecrets(_ name: String) -> Bool { name == "functions" || name == "offsite.credentials" }

    private static func shortened(_ text: String) -> String {
        guard text.utf8.count > maximumBytes else { return text }
        var start: String = ""
        // A scalar has up to four bytes, and three are for the dots.
        for scalar in text.unicodeScalars {
            guard start.utf8.count + 7 <= maximumBytes else { break }
            start.unicodeScalars.append(scalar)
        }
        return start + "..."
    }

    var json: JSONValue {
        var object: JSONObject = [
            "time": .integer(time.milliseconds), "author": .string(author), "name": .string(name),
        ]
        object["before"] = before.map(JSONValue.string)
        object["after"] = after.map(JSONValue.string)
        return .object(object)
    }

    init?(_ json: JSONValue) {
        guard let object = json.object, let time = object["time"]?.integer, let author = object["author"]?.string,
            let name = object["name"]?.string
        else { return nil }
        self.init(
            time: Timestamp(milliseconds: Int64(time)),
            author: author,
            name: name,
            before: object["before"]?.string,
            after: object["after"]?.string
        )
    }
}

extension CellState {
    /// The latest changes of settings and of identities, oldest first.
    package var settingsHistory: [SettingChange] {
        let identities: [SettingChange] = records(at: SettingChange.identitiesKey)
        guard !identities.isEmpty else { return records(at: SettingChange.key) }
        return (records(at: SettingChange.key) + identities).sorted { $0.time < $1.time }
    }

    private func records(at key: String) -> [SettingChange] {
        entries[key].flatMap(JSONValue.object(in:))?["changes"]?.array?.compactMap(SettingChange.init) ?? []
    }

    mutating func record(_ changes: [SettingChange], at key: String = SettingChange.key) {
        guard !changes.isEmpty else { return }
        let kept: [JSONValue] = (records(at: key) + changes).suffix(SettingChange.capacity).map(\.json)
        set(key, to: JSONValue.object(["changes": .array(kept)]).text)
    }
}
