import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// A resource policy in which several owners may have statements. A statement is known by its `Sid`, or else by its content.
struct PolicyStatements: Equatable {
    /// The fields besides `Statement`.
    private var envelope: JSONObject
    private(set) var statements: [JSONValue]

    init(_ document: JSONValue? = nil) {
        envelope = document?.object ?? [:]
        statements = envelope["Statement"].map { $0.array ?? [$0] } ?? []
        envelope["Statement"] = nil
    }

    /// Reads the policy that a service returns.
    init(text: String?) throws(CallFailure) {
        let bytes: [UInt8] = Array((text ?? "").utf8)
        guard let document = bytes.isEmpty ? [:] : JSONObject(untrusted: bytes) else {
            throw CallFailure(.refused, "The present policy is not a JSON object.")
        }
        self.init(.object(document))
    }

    /// Nil without statements.
    var document: JSONValue? {
        var object: JSONObject = envelope
        object["Statement"] = .array(statements)
        return statements.isEmpty ? nil : .object(object)
    }

    /// Whether it has each statement of `own` unchanged.
    func includes(_ own: PolicyStatements) -> Bool {
        own.statements.allSatisfy { wanted in statements.contains { PropertyShape.document.matches($0, wanted) } }
    }

    /// Whether it has a statement of `own`, changed or not.
    func overlaps(_ own: PolicyStatements) -> Bool { statements.contains(where: own.names) }

    /// The policy with the statements of `wanted` in place of those of `former`. Those of others stay, and so do `shared` ones.
    func replacing(_ former: PolicyStatements, with wanted: PolicyStatements, keeping shared: [JSONValue])
        throws(CallFailure) -> PolicyStatements
    {
        var kept: [JSONValue] = []
        var pending: [JSONValue] = wanted.statements
        var hasOthers: Bool = false
        for statement in statements {
            if let index = pending.firstIndex(where: { Self.isSame(statement, as: $0) }) {
                guard former.mayReplace(statement) || PropertyShape.document.matches(statement, pending[index]) else {
                    let sid: String = Self.sid(of: statement) ?? ""
                    throw CallFailure(.conflict, "The policy has a statement \(sid) that this resource has not added.")
                }
                kept.append(pending.remove(at: index))
            } else if !former.hasAdded(statement)
                || shared.contains(where: { PropertyShape.document.matches(statement, $0) })
            {
                kept.append(statement)
                hasOthers = true
            }
        }
        var result: PolicyStatements = hasOthers ? self : wanted
        result.statements = kept + pending
        // Only the later version gives policy variables their meaning.
        if let version = wanted.envelope["Version"]?.string, version > result.envelope["Version"]?.string ?? "" {
            result.envelope["Version"] = .string(version)
        }
        return result
    }

    func removing(where isRemoved: (JSONValue) -> Bool) -> PolicyStatements {
        var result: PolicyStatements = self
        result.statements.removeAll(where: isRemoved)
        return result
    }

    static func sid(of statement: JSONValue) -> String? {
        statement.object?["Sid"]?.string.flatMap { $0.isEmpty ? nil : $0 }
    }

    private func names(_ live: JSONValue) -> Bool { statements.contains { Self.isSame(live, as: $0) } }

    /// An edited statement is repaired, but one with the other effect, such as somebody's Deny, is another statement.
    private func mayReplace(_ live: JSONValue) -> Bool {
        statements.contains {
            Self.isSame(live, as: $0) && PropertyShape.document.matches(live.object?["Effect"], $0.object?["Effect"])
        }
    }

    /// Only the whole statement tells: the rollback of an update that found its `Sid` taken names the statement of another.
    private func hasAdded(_ live: JSONValue) -> Bool {
        statements.contains { PropertyShape.document.matches(live, $0) }
    }

    private static func isSame(_ live: JSONValue, as own: JSONValue) -> Bool {
        guard let sid = sid(of: own) else { return PropertyShape.document.matches(live, own) }
        return live.object?["Sid"] == .string(sid)
    }

    /// Makes `Statement` a list, and refuses statements that could not be recognized without their secrets.
    static func prepare(_ property: String, in properties: inout StackValue) -> [TemplateError] {
        guard let policy = properties[property], policy.content != .unknown else { return [] }
        guard !policy.isSecret else {
            return [policy.error("\(property) has a secret, so it must be written as an object, not as JSON text")]
        }
        guard var list = policy["Statement"], list.list?.isEmpty != true else {
            return [policy.error("\(property) needs a Statement")]
        }
        if list.members != nil { list = StackValue(line: list.line, .list([list])) }
        properties = properties.setting(property, to: policy.setting("Statement", to: list))
        guard list.content == .unknown || list.list != nil else { return [list.error("Statement: expected a list")] }
        return list.children.filter { $0.containsSecret && $0["Sid"]?.publicText?.isEmpty != false }.map {
            $0.error("a statement with a secret needs a Sid, by which the stack finds it again")
        }
    }
}

extension JSONValue {
    /// The statements with the effect Deny, in all policies within this value.
    package var denyStatements: [JSONValue] {
        guard let object else { return (array ?? []).flatMap(\.denyStatements) }
        return object["Effect"]?.string == "Deny" ? [self] : object.members.flatMap(\.value.denyStatements)
    }
}
