import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A log group as it is stored (spec: logs §1).
package struct LogGroup: TaggedRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("log-group")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "log groups"
    package static let maximumTags: Int = 50
    package static let maximumPerRegion: Int = 10_000

    /// Names the group's streams and storage. A later group of the same name has another one.
    let id: String
    package let created: Timestamp
    package var groupClass: String = "STANDARD"
    /// Nil keeps events for ever.
    package var retentionDays: Int?
    /// The `kmsKeyId` as it was given. The binding of the group's storage says which key that is.
    package var keyIdentifier: String?
    package var tags: [Tag] = []

    init(id: String, created: Timestamp) { (self.id, self.created) = (id, created) }

    package init?(_ object: JSONObject) {
        guard let id = object["id"]?.string, let created = object.time("created"),
            let groupClass = object["class"]?.string
        else { return nil }
        self.init(id: id, created: created)
        self.groupClass = groupClass
        retentionDays = object["retentionDays"]?.integer
        keyIdentifier = object["kmsKeyId"]?.string
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "id": .string(id), "created": .integer(created.milliseconds), "class": .string(groupClass),
        ]
        object["retentionDays"] = retentionDays.map { .integer($0) }
        object["kmsKeyId"] = keyIdentifier.map(JSONValue.string)
        return object
    }

    /// Events with an earlier time have expired.
    package func horizon(at now: Timestamp) -> Timestamp { retentionDays.map { now + .seconds(-$0 * 86_400) } ?? .zero }

    package static func isName(_ text: String) -> Bool {
        (1...512).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-/#".contains($0)) }
    }
}

extension ResourceKey {
    /// The group that an ARN names, with or without `:*` at its end; nil for any other ARN.
    package init?(logGroup arn: ARN) {
        let parts = arn.resource.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        guard arn.service == "logs", let account = AccountID(arn.account), !arn.region.isEmpty, parts.count > 1,
            parts[0] == "log-group", LogGroup.isName(String(parts[1])), parts.count == 2 || parts[2] == "*"
        else { return nil }
        self.init(LogGroup.kind, region: arn.region, account: account, name: String(parts[1]))
    }

    /// The ARN of a group, without `:*`, or of a ``DeliveryPart``.
    package var logsARN: String {
        let resource = kind == LogGroup.kind ? "log-group:\(name)" : name
        return "arn:\(ARN.partition(of: region)):logs:\(region):\(account):\(resource)"
    }

    /// The key of another row of the same account and region.
    package func sibling(_ kind: Kind, _ name: String) -> ResourceKey {
        ResourceKey(kind, region: region, account: account, name: name)
    }
}

extension JSONObject {
    func time(_ field: String) -> Timestamp? { self[field]?.integer.map { Timestamp(milliseconds: Int64($0)) } }
}
