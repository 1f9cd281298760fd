import EventModel
import SansIO

/// A policy in which some statements change, while all others keep their content and their order.
struct EditedPolicy {
    private static let version: JSONValue = "2012-10-17"

    /// Empty for no policy.
    let original: String
    var statements: [JSONValue]
    /// Only the policy of a retained bus has one.
    var revision: String?
    private var document: JSONObject

    init(_ statements: [JSONValue]) {
        original = ""
        self.statements = statements
        document = ["Version": Self.version]
    }

    init(parsing text: String?) throws(AdvisedFailure) {
        original = text ?? ""
        guard
            let parsed: JSONObject = original.isEmpty
                ? EditedPolicy([]).document : .init(untrusted: Array(original.utf8))
        else { throw AdvisedFailure("The present policy is not a JSON object. Replace it first.") }
        document = parsed
        statements = parsed["Statement"]?.elements ?? []
    }

    /// Empty without statements.
    var text: String {
        var edited: JSONObject = document
        edited["Statement"] = .array(statements)
        return statements.isEmpty ? "" : JSONValue.object(edited).text
    }

    func contains(_ statement: JSONValue) -> Bool { statements.contains { $0.isEquivalent(to: statement) } }

    /// Lets statements have policy variables, unless that would give another meaning to a present one.
    mutating func enableVariables() throws(AdvisedFailure) {
        guard document["Version"] != Self.version else { return }
        guard !JSONValue.array(statements).text.contains("${") else {
            throw AdvisedFailure(
                "The policy needs the Version 2012-10-17, which would turn the text ${…} in its statements into variables.",
                "Check these statements, set the Version with `aws events put-permission`, and repeat the command."
            )
        }
        document["Version"] = Self.version
    }

    /// Lets the service of rules perform an action if a condition holds.
    static func statementForRules(sid: String? = nil, action: String, on resource: String?, if condition: JSONObject)
        -> JSONValue
    {
        var statement: JSONObject = [:]
        statement["Sid"] = sid.map(JSONValue.string)
        statement["Effect"] = "Allow"
        statement["Principal"] = .object(["Service": "events.amazonaws.com"])
        statement["Action"] = .string(action)
        statement["Resource"] = resource.map(JSONValue.string)
        statement["Condition"] = .object(condition)
        return .object(statement)
    }

    static func statement(allowing actions: [String], on resource: String) -> JSONValue {
        .object(["Effect": "Allow", "Action": .strings(actions), "Resource": .string(resource)])
    }
}

extension JSONValue {
    static func strings(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }

    /// In a policy, one value can stand for a list.
    var elements: [JSONValue] { array ?? [self] }

    /// Compares parts of policies, whatever the order of their fields and lists.
    func isEquivalent(to other: JSONValue) -> Bool { canonicalText == other.canonicalText }

    private var canonicalText: String {
        if let object {
            let members: [String] = object.members.map { JSONValue.string($0.key).text + $0.value.canonicalText }
            return "{\(members.sorted().joined(separator: ","))}"
        }
        guard let array else { return text }
        let texts: [String] = array.map(\.canonicalText).sorted()
        return texts.count == 1 ? texts[0] : "[\(texts.joined(separator: ","))]"
    }
}
