import Advice
import Rollouts
import Testing

@testable import busbar

struct TemplateAdviceTests {
    /// The pattern is on line 5. The edge has its own values for `own` and `word`.
    private func warnings(_ pattern: String) throws -> [String] {
        let text = "name: t\nvariables: {n: 17, b: true, s: '17'}\nrules:\n- Name: r\n  EventPattern: \(pattern)\n"
        var warnings: [String] = []
        let template = try TemplateFile.template(in: text) { warnings.append($0) }
        var edge = TemplateSamples.shop
        edge.variables = ["own": "7", "word": "t7", "s": "8"]
        try template.check(for: edge)
        let advice = TemplateAdvice(template)
        return warnings + advice.warnings + advice.warnings(for: edge)
    }

    @Test(arguments: [
        ("{account: [700000000001]}", "account is always a string, so 700000000001 never matches: write \"7000"),
        (#"'{"version": [0]}'"#, "version is always a string"),
        ("{$or: [{source: [true]}, {id: [a]}]}", "so true never matches"),
        ("{resources: [null]}", "so null never matches"),
        ("{time: [{numeric: ['>', 1]}]}", "so numeric never matches"),
        ("{account: [{anything-but: [700000000001]}]}", "excludes nothing"),
        ("{detail: {a: ['${var.n}']}}", #"in detail.a: write {numeric: ["=", "${var.n}"]}, or put the variable's"#),
        ("{detail: {a: [{anything-but: '${var.n}'}]}}", #"write [{numeric: ["<", "${var.n}"]}, "#),
        ("{detail: {a: ['${var.b}']}}", "never equals a truth value"),
        ("{detail: {a: ['${var.own}']}}", "give the variable a default in quotes"),
        ("{detail: {a: [1.10]}}", "1.10 in detail.a is a number, which never equals a string: write \"1.10\""),
        ("{detail: {a: [12e3]}}", "is a number"),
        ("{detail.apiVersion: [2.1]}", "is a number"),
        ("{detail: {accountId: [111122223333]}}", "is a number"),
        ("{detail: {a: [0755]}}", "0755 in detail.a is a string, which never equals a number"),
        ("{detail: {$or: [{a: [{anything-but: [0x1F]}]}, {b: [1]}]}}", "0x1F in detail.a is a string"),
        ("{detail: {a: [1_000]}}", "is a string"),
        ("{detail: {a: [NO]}}", "NO in detail.a is a string, which never equals a truth value"),
        ("{detail: {a: [~]}}", "matches only null"),
    ])
    func aLikelyMissIsWarnedOfOnce(pattern: String, words: String) throws {
        let found = try warnings(pattern)
        #expect(found.count == 1 && found[0].hasPrefix("line 5: ") && found[0].contains(words), "\(found)")
    }

    @Test(arguments: [
        "{account: ['700000000001', 000000000002, '${var.n}', '${var.own}'], source: [on]}",
        "{detail: {account: [7], id: [1], a: [1.5, true, null, 'on', '1.10', '0755', 1.2.3, 2012-10-17, !!str no]}}",
        "{detail: {a: ['${var.s}', '${var.word}', 't${var.n}', {prefix: '${var.n}'}, {prefix: 07}]}}",
        "{detail: {a: ['${var.n}', {numeric: ['=', '${var.n}']}], b: [{numeric: ['=', 1.10]}]}}",
        "{replay-name: [{exists: false}]}",
    ])
    func whatIsMeantGetsNoWarning(pattern: String) throws {
        #expect(try warnings(pattern) == [])
    }

    @Test func warningsAreBounded() throws {
        let numbers = (1...30).map { "\($0).0" }.joined(separator: ", ")
        #expect(try warnings("{id: [\(numbers)], detail: {a: [\(numbers)]}}").count == 40)
    }

    @Test func aPolicyIsJudgedApartFromItsPlaceholders() throws {
        let text = """
            name: t
            buses:
            - Name: b
              Policy:
                Statement:
                - Effect: Deny
                  Principal: {AWS: '${edge.account}'}
                  Resource: 'arn:aws:events:us-east-1:${edge.account}:event-bus/b'
                  Action: events:PutEvent
            """
        let found = TemplateAdvice.onPolicies(
            of: try TemplateFile.template(in: text),
            vocabulary: PolicyCommand.vocabulary
        )
        #expect(
            found.map(\.description) == [
                "line 9: statement 1: there is no action events:PutEvent; did you mean events:PutEvents?"
            ]
        )
    }
}
