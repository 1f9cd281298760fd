import AccessPolicy
import EventModel
import IAM
import SansIO

/// The Deny statements of some policies, without their `Sid`s and without duplicates.
struct DenySet {
    /// That of an inline policy, and the beginning of the `Sid`s, that a restore adds.
    static let name: String = IAMIdentity.restoredPolicyName

    private let attachment: PolicyDocument.Attachment
    private var statements: [TextKey: JSONObject] = [:]

    init(in texts: [String], attachment: PolicyDocument.Attachment) {
        self.attachment = attachment
        for text in texts {
            let found: [JSONValue] = PolicyTree(stored: text, attachment: attachment)?.statementsOf2012 ?? [everything]
            for case .object(var statement) in found where statement["Effect"] == "Deny" {
                statement["Sid"] = nil
                statements[TextKey(Self.normalized(.object(statement)).text)] = statement
            }
        }
    }

    init(in text: String?, attachment: PolicyDocument.Attachment) {
        self.init(in: text.map { [$0] } ?? [], attachment: attachment)
    }

    var isEmpty: Bool { statements.isEmpty }

    /// How a sentence names each statement. Equal statements have equal names.
    var titles: [String] {
        statements.values.map { statement in
            let normal: JSONValue = Self.normalized(.object(statement))
            let actions: [JSONValue] = normal.object?["Action"].map { $0.array ?? [$0] } ?? []
            let first: String = actions.first?.string.map { " of \($0)\(actions.count > 1 ? " and more" : "")" } ?? ""
            return "a Deny\(first) \(normal.version)"
        }
    }

    func subtracting(_ other: DenySet) -> DenySet {
        var result: DenySet = self
        result.statements = statements.filter { other.statements[$0.key] == nil }
        return result
    }

    /// The policy with these statements too. One that cannot be read denies everything, and stays as it is.
    func added(to text: String?) -> String {
        let tree: PolicyTree? = text.flatMap { PolicyTree(stored: $0, attachment: attachment) }
        if let text, tree == nil { return text }
        var all: [JSONValue] = tree?.statementsOf2012 ?? []
        let taken: Set<TextKey> = Set(all.compactMap { $0.object?["Sid"]?.string }.map { TextKey($0) })
        var number: Int = 0
        for (_, statement) in statements.sorted(by: { $0.key < $1.key }) {
            repeat { number += 1 } while taken.contains(TextKey(Self.name + String(number)))
            let sid: JSONObject.Member = JSONObject.Member(key: "Sid", value: .string(Self.name + String(number)))
            all.append(.object(JSONObject([sid] + statement.members)))
        }
        var document: JSONObject = tree?.fields ?? [:]
        document["Version"] = "2012-10-17"
        document["Statement"] = .array(all)
        return JSONValue.object(document).text
    }

    /// A policy with other statements, in the version that ``PolicyTree/statementsOf2012`` are written for.
    static func policy(_ text: String?, with statements: [JSONValue]) -> String {
        var document: JSONObject = text.flatMap { PolicyTree(stored: $0) }?.fields ?? [:]
        document["Version"] = "2012-10-17"
        document["Statement"] = .array(statements)
        return JSONValue.object(document).text
    }

    /// What a policy that cannot be read amounts to.
    private var everything: JSONValue {
        var statement: JSONObject = ["Effect": "Deny", "Action": "*"]
        if attachment != .trust { statement["Resource"] = "*" }
        if attachment != .identity { statement["Principal"] = .object(["AWS": "*"]) }
        return .object(statement)
    }

    /// Neither order nor the brackets around a single value change what a statement means.
    static func normalized(_ value: JSONValue) -> JSONValue {
        if let elements = value.array?.map(normalized) {
            return elements.count == 1 ? elements[0] : .array(elements.sorted { TextKey($0.text) < TextKey($1.text) })
        }
        guard let object = value.object else { return value }
        let members: [JSONObject.Member] = object.members.map { .init(key: $0.key, value: normalized($0.value)) }
        return .object(JSONObject(members.sorted { TextKey($0.key) < TextKey($1.key) }))
    }
}
