import AccessPolicy
import AccessReview
import EventModel
import SansIO
import Testing

/// Compares the intersection with what the real evaluator says about both versions.
struct PolicyIntersectionTests {
    private static let actions = ["events:PutEvents", "events:PutRule", "sqs:SendMessage", "iam:CreateUser"]
    private static let resources = [
        "arn:aws:sqs:us-east-1:111122223333:orders", "arn:aws:sqs:eu-west-1:111122223333:other",
        "arn:aws:events:us-east-1:111122223333:event-bus/a:b",
    ]

    private func document(_ statements: String...) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    /// The requests that some documents allow.
    private func allowed(by documents: [String]) throws -> Set<String> {
        let account = try #require(AccountID("111122223333"))
        let policies = try documents.map { try CompiledPolicy(parsing: $0, attachment: .identity) }
        var found: Set<String> = []
        for action in Self.actions {
            for resource in Self.resources {
                for source in ["shop", "bank"] {
                    var request = AuthorizationRequest(
                        principal: .user("ada", of: account),
                        action: PolicyAction(action),
                        resource: resource
                    )
                    request.context.add(.source, source)
                    let decision = PolicyEvaluator.decide(
                        request,
                        resourcePolicy: nil,
                        identityPolicies: .policies(policies),
                        resourceAccount: account
                    )
                    if decision.isAllowed { found.insert("\(action) \(resource) \(source)") }
                }
            }
        }
        return found
    }

    private func statement(_ generator: inout SeededGenerator) -> String {
        func element(_ name: String, _ choices: [String]) -> String {
            let values = (0...Int.random(in: 0..<2, using: &generator)).map { _ in
                "\"\(choices[Int.random(in: 0..<choices.count, using: &generator)])\""
            }
            return
                "\"\(Double.random(in: 0..<1, using: &generator) < 0.15 ? "Not" : "")\(name)\":[\(values.joined(separator: ","))]"
        }
        let conditions = [
            #""StringEquals":{"events:source":["shop","bank"]}"#, #""StringEquals":{"events:Source":"shop"}"#,
            #""StringNotEquals":{"events:source":"shop"}"#, #""StringNotEquals":{"events:source":["shop","bank"]}"#,
        ]
        var parts = [
            element("Action", Self.actions + ["*", "events:*", "EVENTS:Put*", "events:Put?ule", "sqs:*Message"]),
            element("Resource", Self.resources + ["*", "*", "arn:aws:sqs:*:111122223333:*", "arn:aws:*:us-*:*:*"]),
        ]
        parts.append(#""Effect":"\#(Double.random(in: 0..<1, using: &generator) < 0.2 ? "Deny" : "Allow")""#)
        if Double.random(in: 0..<1, using: &generator) < 0.3 {
            parts.append("\"Condition\":{\(conditions[Int.random(in: 0..<conditions.count, using: &generator)])}")
        }
        return "{\(parts.joined(separator: ","))}"
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>) func itNeverAllowsMoreThanEitherVersion(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var kept = 0
        for _ in 0..<100 {
            let pool = (0..<4).map { _ in document(statement(&generator), statement(&generator)) }
            let first = pool.filter { _ in Double.random(in: 0..<1, using: &generator) < 0.5 }
            let second = pool.filter { _ in Double.random(in: 0..<1, using: &generator) < 0.5 }
            let both = try allowed(by: #require(PolicyIntersection.of(first, second)))
            #expect(try both.isSubset(of: allowed(by: first).intersection(allowed(by: second))), "\(first) \(second)")
            kept += both.count
        }
        #expect(kept > 100)
    }

    @Test(arguments: [
        #"{"Effect":"Allow","Action":"*","Resource":"*"}"#,
        #"{"Effect":"Allow","Action":["sqs:SendMessage","iam:*"],"Resource":"*"}"#,
        #"{"Effect":"Allow","Action":"sqs:*","Resource":"arn:aws:sqs:*:111122223333:*"}"#,
    ])
    func revertingAWiderStatementLeavesTheFormerRights(wider: String) throws {
        let former = document(#"{"Effect":"Allow","Action":"sqs:SendMessage","Resource":"\#(Self.resources[0])"}"#)
        for later in [[document(wider)], [former, document(wider)]] {
            let both = try #require(PolicyIntersection.of(later, [former]))
            #expect(try allowed(by: both) == allowed(by: [former]) && allowed(by: both).count == 2)
        }
    }

    @Test func aTrustPolicyKeepsTheCommonPrincipals() throws {
        func trust(_ principals: String) -> String {
            document(#"{"Effect":"Allow","Principal":{\#(principals)},"Action":["sts:AssumeRole"]}"#)
        }
        let service = #""Service":["events.amazonaws.com"]"#
        let both = PolicyIntersection.of([trust(service + #","AWS":"444455556666""#)], [trust(service)])
        #expect(both == [trust(service)])
        #expect(PolicyIntersection.of([trust(#""AWS":"444455556666""#)], [trust(service)]) == [])
    }

    @Test func anUnreadableDocumentHasNoIntersection() {
        #expect(PolicyIntersection.of(["{"], [PolicyIntersection.denial]) == nil)
    }
}
