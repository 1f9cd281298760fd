import EventModel
import ServiceKit
import StorePorts

/// A row of IAM.
package protocol IAMRecord: ResourceRecord {}

extension IAMRecord {
    package static var maximumTags: Int { 50 }
}

extension JSONValue {
    package init(texts: [String]) { self = .array(texts.map(JSONValue.string)) }

    init(textMap: [String: String]) {
        self = .object(
            JSONObject(textMap.sorted { $0.key < $1.key }.map { .init(key: $0.key, value: .string($0.value)) })
        )
    }

    /// Nil unless this is a list of strings.
    var texts: [String]? {
        let found = array?.compactMap(\.string)
        return found?.count == array?.count ? found : nil
    }

    /// Nil unless this is an object of strings.
    var textMap: [String: String]? {
        let found: [String: String]? = object?.members.reduce(into: [:]) { $0[$1.key] = $1.value.string }
        return found?.count == object?.members.count ? found : nil
    }
}
