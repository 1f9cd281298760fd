import EventModel
import SansIO
import StackResources

/// A Deny in a policy of an identity, a queue or a bus, or an attachment, a group or a boundary through which one may apply.
struct Restriction {
    private static let documents: [String] = ["PolicyDocument", "Policy", "Statement"]

    let property: String
    /// Null as far as it is unknown or secret.
    let value: JSONValue
    /// For a Deny in `Policies`.
    var policyName: String?
    /// The `Version` of a Deny's document.
    var version: JSONValue?

    var isDeny: Bool { property == "Policies" || Self.documents.contains(property) }

    static func all(in properties: JSONObject, of type: String) -> [Restriction] {
        guard type.hasBytePrefix("AWS::IAM::") || Activity.mergesStatements(type) || type == "AWS::Events::EventBus"
        else { return [] }
        var found: [Restriction] = documents.flatMap { denies(in: properties[$0], of: $0, named: nil) }
        for policy in properties["Policies"]?.array ?? [] {
            let name: String? = policy.object?["PolicyName"]?.string
            found += denies(in: policy.object?["PolicyDocument"], of: "Policies", named: name)
        }
        for list in Placement.holderLists + ["ManagedPolicyArns", Entry.boundary]
        where properties[list]?.isBlank == false {
            found += (properties[list]?.elements ?? []).map { Restriction(property: list, value: $0) }
        }
        return found
    }

    private static func denies(in document: JSONValue?, of property: String, named name: String?) -> [Restriction] {
        guard let document else { return [] }
        let statements: [JSONValue] = document.isNull ? [document] : document.denyStatements
        return statements.map {
            Restriction(property: property, value: $0, policyName: name, version: document.object?["Version"])
        }
    }

    func isAmong(_ others: [Restriction]) -> Bool {
        others.contains { (other: Restriction) -> Bool in
            guard property == other.property, policyName?.lowercased() == other.policyName?.lowercased() else {
                return false
            }
            if isDeny { return PropertyShape.document.matches(value, other.value) }
            return value.string?.lowercased() == other.value.string?.lowercased()
        }
    }

    /// A Deny may be split or merged as it moves. One with other exceptions is another: the two together might leave nobody access.
    func resembles(_ other: Restriction) -> Bool {
        func core(_ statement: JSONValue) -> JSONValue {
            guard let object = statement.object else { return statement }
            return .object(JSONObject(object.members.filter { !["Sid", "Action", "Resource"].contains($0.key) }))
        }
        return PropertyShape.document.matches(core(value), core(other.value))
    }

    func add(to properties: inout JSONObject) {
        switch property {
        case "Statement":
            properties = JSONObject(properties.members.filter { ["StatementId", "EventBusName"].contains($0.key) })
            properties[property] = value
        case "Policies":
            var policies: [JSONValue] = properties[property]?.array ?? []
            let index: Int? = policies.firstIndex {
                $0.object?["PolicyName"]?.string?.lowercased() == policyName?.lowercased()
            }
            var policy: JSONObject = index.flatMap { policies[$0].object } ?? ["PolicyName": .string(policyName ?? "")]
            policy["PolicyDocument"] = added(to: policy["PolicyDocument"])
            if let index { policies[index] = .object(policy) } else { policies.append(.object(policy)) }
            properties[property] = .array(policies)
        case Entry.boundary:
            if properties[property]?.isBlank != false { properties[property] = value }
        case "PolicyDocument", "Policy":
            properties[property] = added(to: properties[property])
        default:
            properties[property] = .array((properties[property]?.array ?? []) + [value])
        }
    }

    private func added(to given: JSONValue?) -> JSONValue {
        var document: JSONObject = given?.object ?? [:]
        var statement: JSONObject = value.object ?? [:]
        let statements: [JSONValue] = document["Statement"]?.elements ?? []
        if statements.contains(where: { $0.object?["Sid"] == statement["Sid"] }) { statement["Sid"] = nil }
        document["Version"] = document["Version"] ?? version
        document["Statement"] = .array(statements + [.object(statement)])
        return .object(document)
    }
}
