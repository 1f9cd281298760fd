import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// A type that no row describes, because its resources take several calls or are found by a search.
protocol CallSequenceType: ResourceType {}

extension CallSequenceType {
    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? { nil }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: spec.properties)
    }
}

extension ResourceTypes {
    static let iamLambdaLogsAndKMS: [any ResourceType] = iamTypes + lambdaTypes + logsTypes + kmsTypes
}

extension ResourceSchema {
    /// The fields for an update that keeps what it does not mention: the properties `names`, with removed ones cleared.
    func fields(_ names: [String], of wanted: JSONObject, replacing live: JSONObject) -> JSONObject {
        var fields: JSONObject = JSONObject()
        for rule in properties where names.contains(rule.name) {
            fields[rule.name] = wanted[rule.name] ?? rule.defaultValue ?? live[rule.name]?.cleared(as: rule.shape)
        }
        return fields
    }

    /// Spelling out a default must not replace a resource.
    func omittingDefault(of name: String, in properties: StackValue) -> StackValue {
        guard let text = properties[name]?.publicText, text == self[name]?.defaultValue?.spelling else {
            return properties
        }
        return properties.setting(name, to: nil)
    }
}

extension JSONObject {
    /// The members of these names.
    func selecting(_ names: [String]) -> JSONObject { JSONObject(members.filter { names.contains($0.key) }) }

    /// The strings in a list.
    func strings(in field: String) -> [String] { self[field]?.array?.compactMap(\.string) ?? [] }

    /// A field that the response of a service always has.
    func requiredText(_ field: String) throws(CallFailure) -> String {
        guard let text = self[field]?.spelling else { throw CallFailure(.uncertain, "The response has no \(field).") }
        return text
    }

    func requiredObject(_ field: String) throws(CallFailure) -> JSONObject {
        guard let object = self[field]?.object else { throw CallFailure(.uncertain, "The response has no \(field).") }
        return object
    }
}

extension JSONValue {
    /// A document as the APIs take it.
    var documentText: JSONValue { .string(string ?? text) }
}
