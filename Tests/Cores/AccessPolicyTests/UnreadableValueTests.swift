import EventModel
import Testing

@testable import AccessPolicy

@Suite struct UnreadableValueTests {
    private static let arn = "arn:aws:sqs:eu:1:q"

    /// A Deny comes after an Allow without conditions.
    private func policy(_ effect: String, _ name: String, _ values: [String]) throws -> CompiledPolicy {
        let list = JSONValue.array(values.map(JSONValue.string)).text
        let statement = #"{"Effect":"\#(effect)","Condition":{"\#(name)":{"k:k":\#(list)}}}"#
        return try #require(try Fixture.policy(effect == "Deny" ? ["{}", statement] : [statement]))
    }

    private func explain(_ policy: CompiledPolicy, _ seen: String?, variable: String? = nil) -> PolicyExplanation {
        var request = Fixture.request("rootB")
        if let seen { request.context.add(ConditionKey("k:k"), seen) }
        if let variable { request.context.add(ConditionKey("k:v"), variable) }
        let policies = ApplicablePolicies(resource: policy, resourceAccount: Fixture.owner, identity: .none)
        return PolicyEvaluator.explain(request, under: policies)
    }

    @Test(
        arguments: [
            ("DateLessThan", "2026-12-30 15:57:05+00:00", "2026-12-30T15:57:04Z", "2026-12-30T15:57:05Z"),
            ("DateLessThan", "2026-12-30T15:57:05.5+00 ", "2026-12-30T15:57:05Z", "2026-12-30T15:57:06Z"),
            ("DateLessThan", "20270101", "2026-12-31T23:59:59Z", "2027-01-01T00:00:00Z"),
            ("DateLessThan", "2027", "2026-12-31T23:59:59Z", "2027-01-01T00:00:00Z"),
            ("NumericEquals", "\t5\n", "5", "6"), ("Bool", " TRUE\u{A0}", "true", "false"),
            ("IpAddress", " 10.0.0.0/8 ", "10.1.1.1", "11.1.1.1"), ("BinaryEquals", "-_\n8", "+/8=", "Zm8="),
            ("ArnEquals", " \(arn) ", arn, arn + "2"), ("ArnLike", "arn:aws:sqs:*", arn, "arn:aws:sns:eu:1:q"),
            ("ArnLike", "*", arn, "text"), ("Null", "False ", "x", nil),
        ] as [(String, String, String, String?)]
    )
    func ordinarySpellingsAreRead(name: String, value: String, denied: String, allowed: String?) throws {
        let policy = try policy("Deny", name, [value])
        #expect(try PolicyDocument(parsing: policy.document.text).unreadableValues.isEmpty)
        #expect(!explain(policy, denied).decision.isAllowed)
        #expect(explain(policy, allowed).decision.isAllowed)
    }

    @Test(arguments: [
        ("Deny", "DateLessThan", "$NOW"), ("Deny", "DateLessThan", "${aws:CurrentTime}"), ("Deny", "Bool", "yes"),
        ("Deny", "ForAnyValue:NumericEquals", "1,000"), ("Deny", "IpAddress", "10/8"), ("Deny", "Null", "maybe"),
        ("Deny", "BinaryEquals", "%"), ("Deny", "ArnLike", "arn:aws:sqs:*:q"), ("Allow", "NumericNotEquals", ""),
        ("Allow", "DateNotEqualsIfExists", "soon"), ("Allow", "NotIpAddress", "10.0.0.0/33"),
        ("Allow", "ForAllValues:ArnNotLike", "$ROLE"),
    ])
    func aNewPolicyIsRefusedAndAStoredOneFailsClosed(effect: String, name: String, value: String) throws {
        let stored = try policy(effect, name, [value])
        let fault = "\(name) on k:k cannot read \"\(value)\" as "
        let error = try #require(throws: PolicyError.self) { try PolicyDocument(parsing: stored.document.text) }
        #expect(error.description.hasPrefix(fault))
        #expect(stored.document.text.utf8.dropFirst(error.offset).starts(with: "\"\(value)\"".utf8))
        #expect(stored.document.unreadableValues.count == 1)
        for seen in [nil, "1", Self.arn] {
            let explanation = explain(stored, seen)
            #expect(!explanation.decision.isAllowed)
            #expect(explanation.lines.last?.contains(fault) == true)
        }
    }

    @Test func theOtherAlternativesOfAnAllowStillGrant() throws {
        let policy = try policy("Allow", "IpAddress", ["10/8", "11.0.0.0/8"])
        #expect(try PolicyDocument(parsing: policy.document.text).unreadableValues.count == 1)
        #expect(explain(policy, "11.0.0.1").decision.isAllowed)
        #expect(!explain(policy, "10.0.0.1").decision.isAllowed)
    }

    @Test func theOtherExceptionsOfADenyStillHold() throws {
        let policy = try policy("Deny", "NotIpAddress", ["10/8", "11.0.0.0/8"])
        #expect(try PolicyDocument(parsing: policy.document.text).unreadableValues.count == 1)
        #expect(explain(policy, "11.0.0.1").decision.isAllowed)
        #expect(!explain(policy, "10.0.0.1").decision.isAllowed)
    }

    @Test(arguments: [("Bool", "true", "false", "false"), ("ArnEquals", arn, arn + "2", "arn:aws:sns:eu:1:t")])
    func variablesAreReadWhenTheyHaveValues(name: String, seen: String, other: String, listed: String) throws {
        let policy = try policy("Deny", name, ["${k:v}", listed])
        #expect(try PolicyDocument(parsing: policy.document.text).unreadableValues.isEmpty)
        #expect(!explain(policy, seen, variable: seen).decision.isAllowed)
        #expect(!explain(policy, listed, variable: seen).decision.isAllowed)
        #expect(explain(policy, seen, variable: other).decision.isAllowed)
        #expect(explain(policy, seen).decision.isAllowed)
        let closed = explain(policy, seen, variable: "nonsense")
        #expect(!closed.decision.isAllowed)
        #expect(closed.lines.last?.contains("cannot read the value of a policy variable") == true)
    }

    @Test func anUnreadableVariableIsNoExceptionToAnAllow() throws {
        let policy = try policy("Allow", "ArnNotEquals", ["${k:v}"])
        #expect(explain(policy, Self.arn, variable: Self.arn + "2").decision.isAllowed)
        #expect(!explain(policy, Self.arn, variable: "nonsense").decision.isAllowed)
    }

    @Test func statementsCanBeAddedToAStoredPolicyAndRemoved() throws {
        let stored = try policy("Deny", "DateLessThan", ["$NOW"]).document
        let bus = try #require(ARN(Fixture.bus))
        let more = try PolicyDocument.adding(BusPermission(statementID: "s", grantee: .everyone), on: bus, to: stored)
        #expect(try more.removing(sid: "s") == .remaining(stored))
    }
}
