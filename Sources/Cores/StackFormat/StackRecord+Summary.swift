import EventModel
import SansIO

extension StackRecord {
    /// The text of the record's `Summary`: what lists and other stacks need.
    package var summary: String {
        let pending: Set<TextKey> = Set(pendingExports.map { TextKey($0) })
        var exports: [JSONObject.Member] = pendingExports.map { JSONObject.Member(key: $0, value: .null) }
        for output in outputs {
            guard let name = output.exportName, let value = output.value, !pending.contains(TextKey(name)) else {
                continue
            }
            exports.append(JSONObject.Member(key: name, value: .string(value)))
        }
        let used: Set<TextKey> = Set((imports + pendingImports).map { TextKey($0) })
        var object: JSONObject = [:]
        object["format"] = .integer(Self.format)
        object["status"] = .string(status.rawValue)
        object["resources"] = .integer(entries.count)
        object["exports"] = .object(JSONObject(exports))
        object["imports"] = .array(used.sorted().map { .string($0.text) })
        return JSONValue.object(object).text
    }
}
