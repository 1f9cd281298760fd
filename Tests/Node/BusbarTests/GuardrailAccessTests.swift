import AccessPolicy
import AccessReview
import AdminAPI
import EventModel
import Testing

@testable import Trust
@testable import busbar

/// What `busbar guardrail` takes for a gain of access.
@Suite struct GuardrailAccessTests {
    private static func policy(_ statements: [String]) -> String {
        "{'Version':'2012-10-17','Statement':[\(statements.map { "{'Effect':'Deny',\($0)}" }.joined(separator: ","))]}"
            .replacing("'", with: "\"")
    }

    private func targets(_ texts: String...) -> [Guardrail.Attachment] { texts.compactMap { Guardrail.Attachment($0) } }

    private func verdict(_ edit: GuardrailEdit, of former: Guardrail) throws -> AccessChange.Verdict {
        GuardrailAccess.change(from: former, to: try edit.applied(to: former), by: edit).verdict
    }

    private static let send = "'Action':'sqs:SendMessage','Resource':'*'"
    private static let put = "'Action':'events:PutEvents','Resource':'*'"

    private static func unless(_ accounts: String) -> String {
        "\(send),'Condition':{'StringNotEquals':{'aws:ResourceAccount':[\(accounts)]}}"
    }

    /// In each pair, the second policy denies all that the first does, and more.
    private static let widenings: [([String], [String])] = [
        ([send], [put, send]),
        ([send], ["'Action':'SQS:*','Resource':'*'"]),
        (["'Action':'sqs:Send*','Resource':'arn:aws:sqs:*:*:a*'"], ["'Action':'sqs:*','Resource':'arn:aws:sqs:*'"]),
        ([send], ["'NotAction':'events:*','Resource':'*'"]),
        (["'NotAction':['sqs:*','kms:*'],'Resource':'*'"], ["'NotAction':'sqs:Get*','Resource':'*'"]),
        (["'Action':'sqs:SendMessage','NotResource':'arn:aws:sqs:*:*:a'"], [send]),
        ([unless("'111122223333','444455556666'")], [unless("'111122223333'")]),
        ([unless("'111122223333'")], [send]),
        (["'Principal':{'AWS':'111122223333'},\(send)"], ["'Principal':'*',\(send)"]),
        ([put], ["'Action':['events:PutEvents','events:PutRawEvents','events:CreateSubscriber'],'Resource':'*'"]),
        // With a retained action, the first no longer covers raw events.
        (
            ["'Action':['events:PutEvents','events:DeleteSubscriber'],'Resource':'*'"],
            [put, "'Action':'events:DeleteSubscriber','Resource':'*'"]
        ),
    ]

    @Test(arguments: widenings) func onlyAPolicyThatDeniesLessIsAGain(narrow: [String], wide: [String]) throws {
        func replacing(_ old: [String], by new: [String]) throws -> AccessChange.Verdict {
            let former = Guardrail(name: "g", attachments: targets("o-a"), document: Self.policy(old))
            return try verdict(GuardrailEdit(name: "g", document: Self.policy(new)), of: former)
        }
        #expect(try replacing(narrow, by: wide) == .apply)
        #expect(try replacing(wide, by: wide.reversed().enumerated().map { "'Sid':'S\($0)',\($1)" }) == .apply)
        guard case .needsConsent(let gains) = try replacing(wide, by: narrow) else {
            Issue.record("the gain needs no consent")
            return
        }
        #expect(gains.allSatisfy { $0.hasPrefix("organization o-a is no longer subject to all of statement ") })
    }

    @Test func attachmentsNameTheirEffect() throws {
        var former = Guardrail(name: "g", attachments: targets("o-a", "o-b"), document: Self.policy([Self.send]))
        former.bindsOwnWorkAsRoot = true
        let moving = GuardrailEdit(name: "g", document: nil, attaching: targets("o-c"), detaching: targets("o-a"))
        #expect(try verdict(moving, of: former) == .apply)
        #expect(try moving.applied(to: former) == former.attached(to: targets("o-b", "o-c")))
        #expect(
            try verdict(GuardrailEdit(name: "g", document: former.document), of: former) != .apply,
            "it is of 0.4.0"
        )
    }

    @Test(arguments: [
        ("o-a/r/1", "o-a/r/2", ["unit"]), ("o-a/r/1", "none", ["unit", "whole"]), ("o-a", "unknown", ["whole"]),
        ("o-a", "o-b", ["whole"]), ("o-a", "o-a/r/1", []), ("unknown", "o-b", []),
    ]) func anAccountThatLeavesAGuardrailGains(former: String, next: String, left: [String]) throws {
        let account = try #require(AccountID("111122223333"))
        let guardrails = [("whole", "o-a"), ("unit", "o-a/r/1"), ("own", "111122223333")].map {
            Guardrail(name: $0, attachments: targets($1), document: Self.policy([Self.send]))
        }
        let places = [former, next].compactMap { PlaceInput(account: "\(account)", place: $0).value }
        let change = GuardrailAccess.change(of: account, from: places[0], to: places[1], under: guardrails)
        let gains = left.map { "account \(account) is no longer subject to the guardrail \($0)" }
        #expect(change.verdict == (gains.isEmpty ? .apply : .needsConsent(gains: gains)))
    }

    @Test(
        arguments: [
            ("shop", [], nil, false), ("shop", ["111122223333"], "o-a", false), ("shop", ["444455556666"], nil, false),
            ("shop", [], "o-b", true), ("renamed", ["111122223333"], nil, true),
        ] as [(String, [String], String?, Bool)]
    )
    func anInvitationCanTakeAnAccountOutOfAGuardrail(name: String, accounts: [String], id: String?, gains: Bool) {
        let shop = RegistryEntry(
            name: "shop",
            role: .edge,
            isGateway: false,
            accounts: ["111122223333"],
            organizations: ["o-a"],
            labels: [:],
            nodes: [],
            recoveryCredentials: 0
        )
        let guardrail = Guardrail(name: "g", attachments: targets("o-a"), document: Self.policy([Self.send]))
        let change = GuardrailAccess.change(
            inviting: name,
            accounts: accounts,
            organization: id,
            among: [shop],
            under: [guardrail]
        )
        let gain = "account 111122223333 is no longer subject to the guardrail g"
        #expect(change.verdict == (gains ? .needsConsent(gains: [gain]) : .apply))
    }

    @Test func onlyACellThatRefusesFailsTheCommand() throws {
        func view(_ fields: String) throws -> GuardrailChangeView {
            let text =
                #"{"changed":true,"warnings":[],"lagging":[{"name":"west","role":"cell","problem":"p"\#(fields)}]}"#
            return try #require(GuardrailChangeView(untrustedJSON: Array(text.utf8)))
        }
        try GuardrailCommand.conclude(try view(""))
        let refused = try view(#","refuses":true"#)
        #expect(throws: Confirmation.Refused.self) { try GuardrailCommand.conclude(refused) }
    }
}
