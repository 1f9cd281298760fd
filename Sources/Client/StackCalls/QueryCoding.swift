import EventModel
import SansIO
import XMLReader

/// The forms and the XML of the query protocol, as IAM and STS use it (spec: control §1.5).
enum QueryCoding {
    /// Only its name tells an empty list from an empty text.
    private static let lists: [TextKey] = [
        "AccessKeyMetadata", "AttachedPolicies", "Groups", "InstanceProfiles", "Policies", "PolicyGroups",
        "PolicyNames", "PolicyRoles", "PolicyUsers", "Roles", "Tags", "Users", "Versions",
    ]
    private static let documents: [TextKey] = ["AssumeRolePolicyDocument", "Document", "PolicyDocument"]

    static func form(_ operation: String, version: String, _ input: JSONObject) -> [UInt8] {
        let fields: [String] = input.members.flatMap { Self.fields($0.key, $0.value) }
        return Array((["Action=\(operation)", "Version=\(version)"] + fields).joined(separator: "&").utf8)
    }

    /// Nil unless the body is the whole response to that operation.
    static func output(of operation: String, in body: [UInt8]) -> JSONObject? {
        guard let root: XMLElement = XMLElement.document(body).children.first,
            TextKey(root.name) == TextKey("\(operation)Response")
        else { return nil }
        let result: XMLElement? = root.children.first { TextKey($0.name) == TextKey("\(operation)Result") }
        let output: JSONObject = object(result?.children ?? [])
        return output.hasExcessMarks() ? nil : output
    }

    private static func fields(_ name: String, _ value: JSONValue) -> [String] {
        switch value {
        case .null: return []
        case .array(let elements):
            if elements.isEmpty { return ["\(PercentEncoding.encode(name))="] }
            return elements.indices.flatMap { fields("\(name).member.\($0 + 1)", elements[$0]) }
        case .object(let object): return object.members.flatMap { fields("\(name).\($0.key)", $0.value) }
        default: return ["\(PercentEncoding.encode(name))=\(PercentEncoding.encode(value.string ?? value.text))"]
        }
    }

    private static func object(_ elements: [XMLElement]) -> JSONObject {
        JSONObject(elements.map { JSONObject.Member(key: $0.name, value: value($0)) })
    }

    private static func value(_ element: XMLElement) -> JSONValue {
        let name: TextKey = TextKey(element.name)
        if lists.contains(name) || element.children.first?.name == "member" {
            return .array(element.children.map(value))
        }
        guard element.children.isEmpty else { return .object(object(element.children)) }
        let bytes: [UInt8] = Array(element.text.utf8)
        // Some servers leave a document unencoded, and then its percent signs are its own.
        guard documents.contains(name), !bytes.contains(UInt8(ascii: "{")) else { return .string(element.text) }
        return .string(String(decoding: PercentEncoding.decode(bytes[...]), as: UTF8.self))
    }
}
