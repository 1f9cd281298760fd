import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Another name of a key of the same account and region. Its row has the name without `alias/`.
package struct KeyAlias: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("kms-alias")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "KMS aliases"
    package static let maximumPerKey: Int = 50

    package let keyID: String
    package let created: Timestamp
    package let modified: Timestamp

    package init(keyID: String, created: Timestamp, modified: Timestamp) {
        self.keyID = keyID
        self.created = created
        self.modified = modified
    }

    package init?(_ object: JSONObject) {
        guard let id = object["key"]?.string, let created = object.time("created"),
            let modified = object.time("modified")
        else { return nil }
        self.init(keyID: id, created: created, modified: modified)
    }

    package var object: JSONObject {
        ["key": .string(keyID), "created": .integer(created.milliseconds), "modified": .integer(modified.milliseconds)]
    }
}
