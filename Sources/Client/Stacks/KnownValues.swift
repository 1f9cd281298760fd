import EventModel
import SansIO
import StackResources
import StackTemplates

/// What `Ref` and `Fn::GetAtt` give so far.
struct KnownValues {
    private struct Values {
        var reference: String?
        var attributes: JSONObject
    }

    private var resources: [TextKey: Values] = [:]

    mutating func set(_ identity: ResourceIdentity?, of logicalID: String) {
        resources[TextKey(logicalID)] = identity.map { Values(reference: $0.reference, attributes: $0.attributes) }
    }

    /// A resource that is created again under its name keeps the values that end in this name, such as its URL and most ARNs.
    mutating func foresee(_ former: ResourceIdentity, named name: String, of logicalID: String) {
        let lasts: (String) -> Bool = { $0.hasSuffix(name) || $0.hasSuffix(name + ":*") }
        resources[TextKey(logicalID)] = Values(
            reference: lasts(former.reference) ? former.reference : nil,
            attributes: JSONObject(former.attributes.members.filter { $0.value.string.map(lasts) == true })
        )
    }

    func resolve(_ reference: ResourceReference) -> JSONValue? {
        guard let values = resources[TextKey(reference.logicalID)] else { return nil }
        guard let attribute = reference.attribute else { return values.reference.map(JSONValue.string) }
        return values.attributes[attribute]
    }
}
