import EventModel
import SansIO
import StackResources

/// A property of which others may own a part: a list, or the statements of a merged policy.
private struct SharedProperty {
    let name: String
    var isPolicy: Bool = false

    static func all(of type: String) -> [SharedProperty] {
        switch type {
        case "AWS::Events::Rule":
            return [SharedProperty(name: "Targets")]
        case "AWS::Events::EventBus":
            return [SharedProperty(name: "Policy", isPolicy: true)]
        case "AWS::SQS::QueuePolicy", "AWS::SQS::QueueInlinePolicy":
            return [SharedProperty(name: "PolicyDocument", isPolicy: true)]
        case "AWS::IAM::Role", "AWS::IAM::User", "AWS::IAM::Group":
            return ["Policies", "ManagedPolicyArns", "Groups"].map { SharedProperty(name: $0) }
        case "AWS::IAM::ManagedPolicy":
            return ["Roles", "Users", "Groups"].map { SharedProperty(name: $0) }
        default:
            return []
        }
    }

    func parts(in properties: JSONObject) -> [JSONValue] {
        let list: JSONValue? = isPolicy ? properties[name]?.object?["Statement"] : properties[name]
        return list?.array ?? []
    }

    /// The property with these parts. A policy has the other fields of the one in `properties`.
    func value(with parts: [JSONValue], like properties: JSONObject) -> JSONValue {
        guard isPolicy else { return .array(parts) }
        var document: JSONObject = properties[name]?.object ?? [:]
        document["Statement"] = .array(parts)
        return .object(document)
    }

    static func isSame(_ part: JSONValue, as other: JSONValue) -> Bool {
        if let name = part.string, let otherName = other.string {
            return TextKey(name.lowercased()) == TextKey(otherName.lowercased())
        }
        for field in ["Id", "PolicyName", "Sid"] {
            guard let key = part.object?[field], key.string?.isEmpty == false else { continue }
            let otherKey: JSONValue = other.object?[field] ?? .string("")
            return field == "PolicyName" ? isSame(key, as: otherKey) : key == otherKey
        }
        return PropertyShape.document.matches(part, other)
    }
}

extension Entry {
    static let boundary: String = "PermissionsBoundary"
    static let keyPolicy: String = "KeyPolicy"
    /// Of a log group or a function. They are no drift until a template has them.
    private static let optionalSettings: [String] = ["KmsKeyId", "RetentionInDays", "ReservedConcurrentExecutions"]

    /// Those that only somebody else has given the resource.
    func outsideSettings(in live: LiveResource) -> [String] {
        Self.optionalSettings.filter { (name: String) -> Bool in
            live.properties[name]?.isBlank == false && versions.allSatisfy { $0.properties[name] == nil }
        }
    }

    /// Before an attempt with `settings`, adds the parts that it names and that the resource has from others to `outsideParts`.
    mutating func noteOutsideParts(in live: LiveResource, namedBy settings: Settings, type: any ResourceType) {
        let recorded: [JSONObject] = versions.map(\.properties)
        if let named = settings.properties[Self.boundary], let outside = live.boundary(besides: recorded),
            named == outside || recorded.allSatisfy({ $0[Self.boundary]?.isBlank != false })
        {
            outsideParts[Self.boundary] = outside
        }
        if settings.properties[Self.keyPolicy] != nil, recorded.allSatisfy({ $0[Self.keyPolicy] == nil }) {
            outsideParts[Self.keyPolicy] = live.properties[Self.keyPolicy]
        }
        for name in outsideSettings(in: live) where settings.properties[name]?.hasSecret == false {
            outsideParts[name] = live.properties[name]
        }
        if settings.properties["Tags"]?.hasSecret == false {
            func tags(_ properties: JSONObject) -> [Tag] { ResourceSpec(owner: "", properties: properties).tags }
            let added: Set<TextKey> = Set(tags(settings.properties).map { TextKey($0.key) })
                .subtracting((recorded + [outsideParts]).flatMap(tags).map { TextKey($0.key) })
            let found: [Tag] = live.tags.filter { added.contains(TextKey($0.key)) }
            outsideParts = type.schema.showing(tags(outsideParts) + found, in: outsideParts)
        }
        // `live` has the policy of only one queue, and a rollback must not grant anything on the others.
        let hasSeveralQueues: Bool = (earliest.properties["Queues"]?.array?.count ?? 0) > 1
        for property in SharedProperty.all(of: self.type) {
            let known: [JSONValue] = (recorded + [outsideParts]).flatMap { property.parts(in: $0) }
            let found: [JSONValue] = property.parts(in: settings.properties).filter { (part: JSONValue) -> Bool in
                guard !part.hasSecret, !hasSeveralQueues || !part.denyStatements.isEmpty,
                    !known.contains(where: { SharedProperty.isSame(part, as: $0) })
                else { return false }
                var probe: JSONObject = settings.properties
                probe[property.name] = property.value(with: [part], like: settings.properties)
                return !type.drift(of: live, from: ResourceSpec(owner: "", properties: probe)).contains(property.name)
            }
            guard !found.isEmpty else { continue }
            let parts: [JSONValue] = property.parts(in: outsideParts) + found
            outsideParts[property.name] = property.value(with: parts, like: settings.properties)
        }
    }

    /// Takes the changes by hand that the template keeps for the committed state, so that a rollback keeps them too.
    mutating func adopt(_ drift: [String], from live: LiveResource, becoming wanted: Wanted, type: any ResourceType) {
        guard let former = settled?.properties else { return }
        let differing: [String] = type.drift(of: live, from: ResourceSpec(owner: "", properties: wanted.known))
        let places: [String] = Placement(type.schema).properties + ["Code", "Tags"]
        for name in drift where !places.contains(name) && !wanted.unknown.contains(name) && !type.schema.replaces(name)
        {
            let value: JSONValue? = wanted.settings.properties[name]
            let shared: SharedProperty? = SharedProperty.all(of: self.type).first { $0.name == name }
            let parts: [JSONValue] = shared?.parts(in: wanted.settings.properties) ?? []
            let own: [JSONValue] = shared?.parts(in: former) ?? []
            // The record must still name what the template removes.
            let hasSameParts: Bool =
                own.count == parts.count
                && own.allSatisfy { part in parts.contains { SharedProperty.isSame(part, as: $0) } }
            if hasSameParts, !differing.contains(name), value?.hasSecret != true, former[name]?.hasSecret != true {
                settled?.properties[name] = value
            } else if name == "Policies" {
                let policies: [JSONValue] = own.map { (policy: JSONValue) -> JSONValue in
                    let isSame: (JSONValue) -> Bool = { SharedProperty.isSame(policy, as: $0) }
                    guard var result = policy.object else { return policy }
                    result["PolicyDocument"] = result["PolicyDocument"]?.addingDenies(
                        in: live.properties[name]?.array?.first(where: isSame),
                        and: parts.first(where: isSame)
                    )
                    return .object(result)
                }
                if !policies.isEmpty { settled?.properties[name] = .array(policies) }
            } else if shared == nil, !Activity.mergesStatements(self.type) {
                settled?.properties[name] = former[name]?.addingDenies(in: live.properties[name], and: value)
            }
        }
    }

    /// The properties to which a rollback returns, with `outsideParts`.
    func keepingOutsideParts(in restored: JSONObject) -> JSONObject {
        var result: JSONObject = restored
        if let boundary = outsideParts[Self.boundary] { result[Self.boundary] = boundary }
        if let policy = outsideParts[Self.keyPolicy] { result[Self.keyPolicy] = policy }
        for member in outsideParts.members where Self.optionalSettings.contains(member.key) {
            result[member.key] = member.value
        }
        if let list = outsideParts["Tags"]?.array { result["Tags"] = .array((restored["Tags"]?.array ?? []) + list) }
        if let map = outsideParts["Tags"]?.object {
            result["Tags"] = .object(JSONObject((restored["Tags"]?.object?.members ?? []) + map.members))
        }
        for property in SharedProperty.all(of: type) {
            let found: [JSONValue] = property.parts(in: outsideParts)
            // A null secret keeps its value.
            guard !found.isEmpty, restored[property.name]?.isNull != true else { continue }
            let model: JSONObject = restored[property.name] == nil ? outsideParts : restored
            result[property.name] = property.value(with: property.parts(in: restored) + found, like: model)
        }
        return result
    }
}

extension JSONValue {
    /// For a recorded policy: with the Denies that both of the others have. They are taken from `wanted`, which has no secrets.
    fileprivate func addingDenies(in live: JSONValue?, and wanted: JSONValue?) -> JSONValue {
        // The paths of secrets must not change.
        guard var document = object, let present = document["Statement"], present.array != nil || !present.hasSecret
        else {
            return self
        }
        let added: [JSONValue] = (wanted?.denyStatements ?? []).filter { (deny: JSONValue) -> Bool in
            !deny.hasSecret && (live?.denyStatements ?? []).contains { PropertyShape.document.matches($0, deny) }
                && !present.elements.contains { PropertyShape.document.matches(deny, $0) }
        }
        guard !added.isEmpty else { return self }
        let sids: [JSONValue] = added.compactMap { $0.object?["Sid"] }
        // A policy may have each Sid only once.
        let kept: [JSONValue] = present.elements.map { (statement: JSONValue) -> JSONValue in
            guard var fields = statement.object, let sid = fields["Sid"], sids.contains(sid) else { return statement }
            fields["Sid"] = nil
            return .object(fields)
        }
        document["Statement"] = .array(kept + added)
        return .object(document)
    }

    /// In the properties of a record, secrets are null.
    var hasSecret: Bool {
        if let object { return object.members.contains { $0.value.hasSecret } }
        return isNull || (array ?? []).contains { $0.hasSecret }
    }
}
