import EventModel
import SansIO

extension ResourceSchema {
    /// The properties among the fields of a service's output, as a template has them. Unsupported ones stay, and so do nested
    /// fields that the schema lacks.
    package func templateForm(of output: JSONObject) -> JSONObject {
        var result: JSONObject = JSONObject()
        for rule in properties {
            guard let value = output[rule.name].map(rule.shape.templateForm), !value.isNull, !value.isBlank else {
                continue
            }
            result[rule.name] = value
        }
        return result
    }

    /// The properties that say more than their defaults.
    package func withoutDefaults(_ values: JSONObject) -> JSONObject {
        JSONObject(
            values.members.filter { member in
                guard let rule = self[member.key], !rule.isRequired, rule.name != "Tags" else { return true }
                return !rule.matches(member.value, nil)
            }
        )
    }

    /// The properties in which a resource differs from what is wanted. A null matches anything, and others may add tags.
    package func differences(of live: JSONObject, from wanted: JSONObject) -> [String] {
        properties.filter { rule in
            guard rule.name == "Tags" else {
                return rule.isSupported && !rule.matches(live[rule.name], wanted[rule.name])
            }
            let present: [Tag] = TagForm.tags(inTemplate: live["Tags"])
            return !TagForm.tags(inTemplate: wanted["Tags"], secretsFrom: present).allSatisfy(present.contains)
                || !TagForm.tags(inTemplate: wanted["Tags"]).allSatisfy { tag in present.contains { $0.key == tag.key }
                }
        }
        .map(\.name)
    }
}

extension PropertyRule {
    fileprivate func matches(_ live: JSONValue?, _ wanted: JSONValue?) -> Bool {
        func effective(_ value: JSONValue?) -> JSONValue? { value?.isBlank == false ? value : defaultValue }
        return shape.matches(effective(live), effective(wanted))
    }
}

extension PropertyShape {
    /// Whether a value is as wanted, apart from defaults, spelling, the order of keys and secrets, which are null in `wanted`.
    package func matches(_ live: JSONValue?, _ wanted: JSONValue?) -> Bool {
        if wanted?.isNull == true { return true }
        switch self {
        case .secret:
            return live == nil || live == wanted
        case .object(let rules):
            return rules.allSatisfy { $0.matches(live?.object?[$0.name], wanted?.object?[$0.name]) }
        case .list(let element):
            let present: [JSONValue] = live?.array ?? []
            let expected: [JSONValue] = wanted?.array ?? []
            return present.count == expected.count && zip(present, expected).allSatisfy { element.matches($0, $1) }
        case .map(let element):
            let present: JSONObject = live?.object ?? [:]
            let expected: JSONObject = wanted?.object ?? [:]
            return present.members.count == expected.members.count
                && present.members.allSatisfy { expected[$0.key] != nil && element.matches($0.value, expected[$0.key]) }
        case .pattern:
            return live?.sorted == wanted?.sorted && !MatchedEvents.orderMatters(live, wanted)
        case .document:
            return PropertyShape.any.matches(live?.withAccountIDs(), wanted?.withAccountIDs())
        case .text, .integer, .boolean, .any, .unsupported:
            if live?.object != nil, wanted?.object != nil { return PropertyShape.map(.any).matches(live, wanted) }
            if live?.array != nil, wanted?.array != nil { return PropertyShape.list(.any).matches(live, wanted) }
            return live == wanted || live?.spelling != nil && (live?.spelling).hasSameTexts(as: wanted?.spelling)
        }
    }

    /// A value that does not have the shape stays as it is.
    fileprivate func templateForm(_ value: JSONValue) -> JSONValue {
        switch self {
        case .text, .secret, .integer, .boolean:
            return value.spelling.flatMap(scalar) ?? value
        case .document, .pattern:
            return value.string.flatMap { JSONObject(untrusted: Array($0.utf8)) }.map(JSONValue.object) ?? value
        case .list(let element):
            return value.array.map { .array($0.map(element.templateForm)) } ?? value
        case .map(let element):
            guard var object = value.object else { return value }
            for index in object.members.indices {
                object.members[index].value = element.templateForm(object.members[index].value)
            }
            return .object(object)
        case .object(let rules):
            guard let object = value.object else { return value }
            var result: JSONObject = JSONObject()
            for member in object.members where !member.value.isNull {
                let rule: PropertyRule? = rules.first { $0.name == member.key }
                let field: JSONValue = rule?.shape.templateForm(member.value) ?? member.value
                if field.string != nil || !field.isBlank { result[member.key] = field }
            }
            return .object(result)
        case .any, .unsupported:
            return value
        }
    }
}

extension JSONValue {
    /// A policy with ids in place of the roots' ARNs among its principals. Services return the one for the other.
    fileprivate func withAccountIDs(isPrincipal: Bool = false) -> JSONValue {
        switch self {
        case .array(let elements):
            return .array(elements.map { $0.withAccountIDs(isPrincipal: isPrincipal) })
        case .object(let object):
            let members: [JSONObject.Member] = object.members.map {
                JSONObject.Member(key: $0.key, value: $0.value.withAccountIDs(isPrincipal: $0.key == "AWS"))
            }
            return .object(JSONObject(members))
        case .string(let text):
            guard isPrincipal, let arn = ARN(text), arn.service == "iam", arn.resource == "root" else { return self }
            return .string(arn.account)
        case .null, .bool, .number:
            return self
        }
    }

    /// With the members of all objects in the order of their keys.
    fileprivate var sorted: JSONValue {
        switch self {
        case .array(let elements):
            return .array(elements.map(\.sorted))
        case .object(let object):
            let members: [JSONObject.Member] = object.members.map {
                JSONObject.Member(key: $0.key, value: $0.value.sorted)
            }
            return .object(JSONObject(members.sorted { TextKey($0.key) < TextKey($1.key) }))
        default:
            return self
        }
    }
}
