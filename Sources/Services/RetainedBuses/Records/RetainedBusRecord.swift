import EventModel
import RetainedModel
import SansIO
import ServiceKit

/// A retained bus as it is stored, under its name.
package struct RetainedBusRecord: TaggedRecord, Equatable {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("retained-bus")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "retained buses"
    package static let maximumTags: Int = 200
    package static let maximumPerRegion: Int = 100
    /// How long a bus without ``retentionDays`` keeps the events that no subscriber needs.
    package static let defaultRetentionDays: Int = 1

    package let arn: RetainedBusARN
    /// By the wall clock.
    package let created: Timestamp
    package var modified: Timestamp
    package var description: String = ""
    /// The key as it was given. ``RetainedBusCatalog/keyARN(of:)`` says which key that is.
    package internal(set) var keyIdentifier: String?
    /// Nil is the default, which deletes nothing that a subscriber still needs.
    package var retentionDays: Int?
    package internal(set) var policy: String?
    /// Changes with each write of the policy; nil without one.
    package internal(set) var policyRevision: String?
    /// The token of the request that has created the bus.
    package var clientToken: String?
    /// Tells that request from another one with the same token.
    package var requestDigest: String?
    package var tags: [Tag] = []

    init(_ arn: RetainedBusARN, created: Timestamp) { (self.arn, self.created, modified) = (arn, created, created) }

    package init?(_ object: JSONObject) {
        guard let arn = object["arn"]?.string.flatMap({ RetainedBusARN($0) }), let created = object["created"]?.integer,
            let modified = object["modified"]?.integer
        else { return nil }
        self.init(arn, created: Timestamp(milliseconds: Int64(created)))
        self.modified = Timestamp(milliseconds: Int64(modified))
        description = object["description"]?.string ?? ""
        keyIdentifier = object["key"]?.string
        retentionDays = object["retentionDays"]?.integer
        policy = object["policy"]?.string
        policyRevision = object["policyRevision"]?.string
        clientToken = object["clientToken"]?.string
        requestDigest = object["requestDigest"]?.string
        guard retentionDays.map((1...36_500).contains) ?? true else { return nil }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "arn": .string(arn.description), "created": .integer(created.milliseconds),
            "modified": .integer(modified.milliseconds), "description": .string(description),
        ]
        object["key"] = keyIdentifier.map(JSONValue.string)
        object["retentionDays"] = retentionDays.map { .integer($0) }
        object["policy"] = policy.map(JSONValue.string)
        object["policyRevision"] = policyRevision.map(JSONValue.string)
        object["clientToken"] = clientToken.map(JSONValue.string)
        object["requestDigest"] = requestDigest.map(JSONValue.string)
        return object
    }
}

extension ResourceKey {
    /// The key of the bus with the name in this ARN, whichever ID it has.
    package init(_ bus: RetainedBusARN) {
        self.init(RetainedBusRecord.kind, region: bus.region, account: bus.account, name: bus.name)
    }
}
