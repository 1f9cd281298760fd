import EventModel

/// The JSON of a stored policy, for merging, editing and showing it.
///
/// It comes from the parser that decisions use. Another parser could refuse a policy that is in force, and so lose its Denies.
package struct PolicyTree {
    /// The top-level fields, including `Statement`.
    package let fields: JSONObject

    /// Nil if the policy cannot be read. Such a policy denies everything, so it must not be treated as empty.
    package init?(stored text: String, attachment: PolicyDocument.Attachment = .resource) {
        let bytes: [UInt8] = Array(PolicyDocument.withoutByteOrderMark(text).utf8)
        var parser: PolicyParser = PolicyParser(text: bytes, attachment: attachment, mode: .stored)
        parser.requiresARNs = attachment != .resource
        var parsed: JSONObject
        do throws(PolicyError) {
            parsed = Self.value(of: try parser.parse()).object ?? [:]
        } catch {
            return nil
        }
        if attachment == .trust { parsed["Statement"] = parsed["Statement"].map(Self.withUsualEffects) }
        fields = parsed
    }

    /// Spells the effects of a trust policy's statements as those of all other policies, which earlier releases need too.
    private static func withUsualEffects(_ statements: JSONValue) -> JSONValue {
        if let elements = statements.array { return .array(elements.map(withUsualEffects)) }
        guard var statement = statements.object,
            let effect = statement["Effect"]?.string.flatMap({ PolicyStatement.Effect($0, in: .trust) })
        else { return statements }
        statement["Effect"] = .string(effect.rawValue)
        return .object(statement)
    }

    package var statements: [JSONValue] { fields["Statement"].map { $0.array ?? [$0] } ?? [] }

    /// The statements, written so that they mean the same in a policy of version 2012-10-17. The older version has no variables.
    package var statementsOf2012: [JSONValue] {
        guard fields["Version"]?.string != PolicyDocument.Version.v2012.rawValue else { return statements }
        return statements.map { statement in
            var members: JSONObject = statement.object ?? [:]
            // In a resource, variables begin after the fifth colon.
            for name in ["Resource", "NotResource"] {
                if let value = members[name] { members[name] = Self.escaped(value, afterColons: 5) }
            }
            if let value = members["Condition"] { members["Condition"] = Self.escaped(value, afterColons: 0) }
            return .object(members)
        }
    }

    /// Writes the `$` of each `${` in the strings of a value as `${$}`.
    private static func escaped(_ value: JSONValue, afterColons wanted: Int) -> JSONValue {
        switch value {
        case .string(let text):
            var bytes: [UInt8] = []
            var colons: Int = 0
            for byte in text.utf8 {
                if byte == UInt8(ascii: ":") { colons += 1 }
                if colons >= wanted, byte == UInt8(ascii: "{"), bytes.last == UInt8(ascii: "$") { bytes += "{$}".utf8 }
                bytes.append(byte)
            }
            return .string(String(decoding: bytes, as: UTF8.self))
        case .array(let elements): return .array(elements.map { escaped($0, afterColons: wanted) })
        case .object(let object):
            let members: [JSONObject.Member] = object.members.map {
                JSONObject.Member(key: $0.key, value: escaped($0.value, afterColons: wanted))
            }
            return .object(JSONObject(members))
        case .number, .bool, .null: return value
        }
    }

    private static func value(of tree: LocatedJSON) -> JSONValue {
        switch tree.content {
        case .string(let text): .string(text)
        case .number(let lexeme): .number(lexeme)
        case .bool(let truth): .bool(truth)
        case .null: .null
        case .array(let elements): .array(elements.map { value(of: $0) })
        case .object(let members):
            .object(JSONObject(members.map { JSONObject.Member(key: $0.key, value: value(of: $0.value)) }))
        }
    }
}
