import Authorization
import EventModel
import ServiceKit

/// The resource of the example service: a named text with tags and an optional secret.
package struct Note: TaggedRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("note")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "notes"
    package static let sealedFields: [String] = ["secret"]
    package static let maximumTags: Int = 2

    var text: String = ""
    var sealedSecret: String?
    package var tags: [Tag] = []

    init() {}

    package init?(_ object: JSONObject) {
        guard let text = object["text"]?.string else { return nil }
        self.text = text
        sealedSecret = object["secret"]?.string
    }

    package var object: JSONObject {
        var object: JSONObject = ["text": .string(text)]
        object["secret"] = sealedSecret.map(JSONValue.string)
        return object
    }
}

extension ResourceTable<Note> {
    /// A note as policies see it, whether or not it exists.
    func resolve(_ key: ResourceKey) -> Resolved<ResourceKey> {
        let arn = "arn:\(ARN.partition(of: key.region)):notes:\(key.region):\(key.account):\(key.name)"
        let resource = PolicyResource(arn: arn, account: key.account, region: key.region, tags: self[key]?.tags ?? [])
        return Resolved(address: key, resource: resource)
    }

    func resolve(_ arn: ARN) -> Resolved<ResourceKey>? {
        guard arn.service == "notes", let account = AccountID(arn.account) else { return nil }
        return resolve(key(arn.resource, of: account, region: arn.region))
    }
}
