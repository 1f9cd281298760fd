import EventModel
import Foundation
import Rollouts
import TestSupport
import Testing

@testable import busbar

enum TemplateSamples {
    static let accounts = ["700000000001", "000000000002"].compactMap { AccountID($0) }
    static let shop = EdgeFacts(name: "shop-1", accounts: [accounts[0]], labels: ["region": "north"])

    /// An example of the reference page.
    static func documented(example: Int = 1) throws -> String {
        let page = ProjectRoot.url.appending(path: "docs/reference/fleet-templates.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        return text.components(separatedBy: "```yaml\n")[example].components(separatedBy: "```")[0]
    }

    static func state(_ text: String, for edge: EdgeFacts = shop) throws(TemplateError) -> EdgeState {
        try TemplateFile.template(in: text).check(for: edge)
    }
}

struct TemplateTests {
    private func state(_ body: String, variables: [String: String] = [:]) throws -> EdgeState {
        var edge = TemplateSamples.shop
        edge.variables = variables
        return try TemplateSamples.state("name: t\n" + body, for: edge)
    }

    private func refusal(_ text: String, for edge: EdgeFacts = TemplateSamples.shop) throws -> TemplateError {
        try #require(throws: TemplateError.self) { try TemplateSamples.state(text, for: edge) }
    }

    @Test func theDocumentedExampleBecomesTheInputOfOperations() throws {
        var edge = TemplateSamples.shop
        edge.variables = ["largeSale": "99.5"]
        let state = try TemplateSamples.state(TemplateSamples.documented(), for: edge)
        #expect(state.resources.map(\.path) == ["sales", "commands", "sales/large-sales", "till"])
        #expect(state.resources.map(\.line) == [6, 8, 19, 30])
        #expect(state.resources.allSatisfy { $0.account == TemplateSamples.accounts[0] && $0.region == "us-east-1" })
        let attributes = try #require(state.resources[1].fields["Attributes"]?.object)
        #expect(attributes["VisibilityTimeout"] == "60")
        #expect(attributes["Policy"]?.string?.contains(#""arn:aws:sqs:us-east-1:700000000001:commands""#) == true)
        let rule = state.resources[2].fields
        #expect(rule["Description"] == "Large sales of shop-1 in the north")
        #expect(rule["EventPattern"] == #"{"source":["till"],"detail":{"total":[{"numeric":[">=",99.5]}]}}"#)
        #expect(state.resources.map(\.secretNames) == [[], [], [], ["till"]])
        #expect(state.link == ["metered": true, "bytesPerSecond": 20_000])
    }

    @Test func templatesAndStatesSurviveStorage() throws {
        let template = try TemplateFile.template(in: TemplateSamples.documented())
        #expect(try FleetTemplate(json: JSONValue(parsing: template.json.bytes)) == template)
        let state = try template.render(for: TemplateSamples.shop)
        #expect(try EdgeState(json: JSONValue(parsing: state.json.bytes)) == state)
        let later = state.json.text.replacing(#""kind":"queue""#, with: #""kind":"topic""#)
        #expect(try EdgeState(json: JSONValue(parsing: later)) == nil)
    }

    @Test(arguments: [#"{source: ["${var.a}"]}"#, #"'{"source": ["${var.a}"]}'"#])
    func aVariableCannotChangeTheStructure(pattern: String) throws {
        let value = #"x"],"account":["${var.a}${secret.b}"#
        let rule = try state("rules: [{Name: r, EventPattern: \(pattern)}]", variables: ["a": value]).resources[0]
        let rendered = try JSONValue(parsing: #require(rule.fields["EventPattern"]?.string))
        #expect(rendered == .object(["source": .array([.string(value)])]))
    }

    @Test func scalarsHaveTheTypesOfJSON() throws {
        let values = #"[no, 000011112222, 2012-10-17, 1.50, "7", !!str 8, True, null, ~]"#
        let rule = try state("rules: [{Name: 12, EventPattern: {detail: {a: \(values)}}}]").resources[0]
        #expect(rule.name == "12" && rule.fields["EventBusName"] == "default")
        let expected = #"{"detail":{"a":["no","000011112222","2012-10-17",1.50,"7","8",true,null,null]}}"#
        #expect(rule.fields["EventPattern"]?.string == expected)
    }

    @Test func aJSONFileMayEscapeAnEmoji() throws {
        let text = #"{"name": "t", "buses": [{"Name": "a", "Description": "\ud83d\ude00 \\ud83d\u0041"}]}"#
        #expect(try TemplateSamples.state(text).resources[0].fields["Description"] == "\u{1F600} \\ud83dA")
    }

    @Test func linkSettingsCanDifferBetweenEdges() throws {
        let link = #"link: {metered: "${var.m}", bytesPerSecond: "${var.b}", seeds: ["[::1]:7", "${var.s}:7443"]}"#
        let state = try state(link, variables: ["m": "false", "b": "100", "s": "north.example.com"])
        #expect(
            state.link == [
                "seeds": .array(["[::1]:7", "north.example.com:7443"]), "metered": false, "bytesPerSecond": 100,
            ]
        )
    }

    @Test func anEdgeWithSeveralAccountsNeedsThemNamed() throws {
        let edge = EdgeFacts(name: "two", accounts: TemplateSamples.accounts)
        #expect(try refusal("name: t\nbuses: [{Name: a}]", for: edge).message.hasPrefix("Account must be one of"))
        #expect(try refusal("name: t\nregion: ${edge.account}", for: edge).message.contains("has 2 accounts"))
        let buses = "[{Name: a, Account: 000000000002}, {Name: a, Account: 700000000001, Region: eu-north-1}]"
        let state = try TemplateSamples.state("name: t\nregion: eu-west-1\nbuses: \(buses)", for: edge)
        #expect(state.resources.map(\.id) == ["bus/000000000002/eu-west-1/a", "bus/700000000001/eu-north-1/a"])
        #expect(state.resources.allSatisfy { $0.fields == ["Name": "a"] })
        #expect(state.diff(from: EdgeState()).first?.subject == "bus a (000000000002, eu-west-1)")
    }

    /// Each case changes one place of the documented example.
    @Test(arguments: [
        ("name: shops", "name: a/b", 1, "name must be"),
        ("name: shops", "priority: high\nname: a", 1, "priority must be"),
        ("largeSale: 500", "largeSale: [1]", 4, "must be a string or a number"),
        ("buses:", "Buses:", 5, "write buses"),
        ("- Name: sales", "- Name: a b", 6, "regular expression"),
        ("- Name: sales", "- Name: aws.sales", 6, "'aws.'"),
        ("- Name: sales", "- Name: sales\n  - Name: sales", 7, "stands twice (first on line 6)"),
        ("- Name: sales", "- Name: sales\n    Account: 111122223333", 7, "Account must be"),
        ("- Name: sales", "- Name: sales\n    Region: North", 7, "a region must be"),
        ("- Name: sales", "- Name: sales\n    Description:", 7, "Description has no value"),
        ("- Name: sales", "- Name: sales\n    Description: !Ref x", 7, "no tags"),
        ("- Name: sales", "- Name: sales\n    Tags: [{Key: 'aws:a', Value: b}]", 7, "reserved"),
        ("- Name: sales", "- Name: sales\n    Policy: '{'", 7, "a string with JSON"),
        ("- Name: sales", "- Name: sales\n    Policy: {Version: '2012-10-17'}", 7, "policy is not valid"),
        ("- Name: sales", "- Name: sales\n    <<: {Description: a}", 7, "cannot merge"),
        ("QueueName: commands", "QueueName: a.b", 8, "alphanumeric"),
        ("QueueName: commands", "QueueName: commands\n    tags: {'busbar:pull': true}", 9, "has no subscribers"),
        ("VisibilityTimeout: 60", "VisibilityTimeout: 99999", 10, "VisibilityTimeout"),
        ("VisibilityTimeout: 60", "Visibility: 60", 10, "Unknown Attribute"),
        ("Effect: Allow", "Effect: Permit", 14, "Policy"),
        ("Action: sqs:SendMessage", "Action: sqs:SendMessage\n            Actions: x", 17, "Policy"),
        (
            "EventBusName: sales\n    Desc",
            "EventBusName: arn:aws:events:us-east-1:111122223333:event-bus/a\n    Desc", 20, "no ARN"
        ),
        ("${label.region}", "${label.size}", 21, "shop-1 has no label size"),
        ("${label.region}", "${var.size}", 21, "shop-1 has no variable size"),
        ("${label.region}", "${secret.till}", 21, "a secret can only be"),
        ("source: [till]", "source: till", 23, "pattern is not valid"),
        ("source: [till]", "${var.centre}: [till]", 23, "a key cannot contain"),
        ("numeric:", "numerik:", 25, "pattern is not valid"),
        ("    Targets:", "    ScheduleExpression: rate(1 minute)\n    Targets:", 26, "default"),
        ("Arn: arn:aws:events", "Arn: events", 27, "not in correct format"),
        ("- Id: centre", "- Id: centre\n        Inputpath: $.a", 28, "write InputPath"),
        ("- Id: centre", "- Id: centre\n        InputPath: a", 28, "InputPath"),
        ("- Id: centre", "- Id: centre\n        RetryPolicy: {Attempts: 1}", 28, "RetryPolicy has no key"),
        (
            "- Id: centre", "- {Id: centre, Arn: 'arn:aws:sqs:us-east-1:700000000001:a'}\n      - Id: centre", 28,
            "Two targets"
        ),
        ("Kind: bearer", "Kind: carrier", 31, "enum value"),
        ("Kind: bearer", "Kind: bearer\n    Settings: {User: a}", 32, "User"),
        ("    Secret: ${secret.till}\n", "", 30, "a source needs Secret"),
        ("metered: true", "metered: yes", 35, "true or false"),
        ("metered: true", "enrolledBy: {cell: a/b}", 35, "link has no key enrolledBy"),
        ("metered: true", "seeds: [centre]", 35, "HOST:PORT"),
        ("bytesPerSecond: 20000", "bytesPerSecond: 99", 36, "from 100 to"),
    ])
    func aMistakeIsRefusedWithItsLine(old: String, new: String, line: Int, words: String) throws {
        let error = try refusal(TemplateSamples.documented().replacing(old, with: new))
        #expect(error.line == line && error.message.contains(words), "\(error)")
    }

    @Test func aBusPolicyMustNameItsOwnBus() throws {
        let statement = "{Effect: Allow, Principal: '*', Action: 'events:PutEvents', Resource: 'ARN'}"
        let text = "name: t\nbuses: [{Name: default, Policy: {Statement: [\(statement)]}}]"
        let arn = "arn:aws:events:us-east-1:${edge.account}:event-bus/"
        #expect(try TemplateSamples.state(text.replacing("ARN", with: arn + "default")).resources.count == 1)
        #expect(try refusal(text.replacing("ARN", with: arn + "other")).message.contains("names another resource"))
    }

    @Test func aRuleNeedsAPatternOrASchedule() throws {
        #expect(try refusal("name: t\nrules: [{Name: r}]").description.hasPrefix("line 2: rule default/r needs"))
        #expect(try state("rules: [{Name: r, ScheduleExpression: rate(1 hour)}]").resources.count == 1)
    }

    @Test(arguments: [
        "Secret: VALUE", "Secret: [VALUE]", "Secret: {VALUE: a}", "Secret:VALUE", "VALUE: a", "Secret: ${VALUE}",
        "Secret: ${secret.a}VALUE", "Secret: \"VALUE", "Secret: *VALUE",
        "Secret: ${secret.a}\n    Settings: {Secret: VALUE}",
    ])
    func noErrorRepeatsASecret(field: String) throws {
        let secret = "whsec_0123456789abcdef"
        let text = try TemplateSamples.documented()
            .replacing("Secret: ${secret.till}", with: field.replacing("VALUE", with: secret))
        #expect(try !refusal(text).description.contains(secret))
    }

    @Test func aPlaceholderWithoutQuotesGetsAdvice() throws {
        #expect(try refusal("name: t\nbuses: [{Name: ${edge.name}}]").message.contains("needs quotes"))
    }

    @Test func sizesAreBounded() throws {
        let buses = { (count: Int) in "name: t\nbuses:\n" + (0..<count).map { "- Name: b\($0)\n" }.joined() }
        #expect(try TemplateSamples.state(buses(500)).resources.count == 500)
        #expect(try refusal(buses(501)).description == "line 503: a template has at most 500 resources")
        #expect(try refusal("name: t\n#" + String(repeating: "a", count: 1 << 18)).message.contains("262144 bytes"))
        let deep = String(repeating: "[", count: 40) + String(repeating: "]", count: 40)
        #expect(try refusal("name: t\nrules: \(deep)").message.contains("32 levels"))
        let doubling = (1...25).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }.joined()
        let aliases = "a0: &a0 \(String(repeating: "a", count: 1_000))\n" + doubling
        #expect(try refusal(aliases).message.contains("with its aliases"))
        var edge = TemplateSamples.shop
        edge.variables = ["a": String(repeating: "a", count: 1_000)]
        let repeated = "name: t\nbuses:\n- Name: " + String(repeating: "${var.a}", count: 300)
        #expect(
            try refusal(repeated, for: edge).description
                == "line 3: the template has more than 262144 bytes for one edge"
        )
    }

    @Test func theDiffNamesWhatChanges() throws {
        let text = try TemplateSamples.documented()
        let changed = text.replacing("VisibilityTimeout: 60", with: "DelaySeconds: 5").replacing(
            "[till]",
            with: "[pos]"
        )
        .replacing("Name: till", with: "Name: pos").replacing("  metered: true\n", with: "")
        let detail = #""detail":{"total":[{"numeric":[">=",500]}]}}"#
        #expect(
            try TemplateSamples.state(changed).diff(from: TemplateSamples.state(text)).flatMap(\.lines) == [
                "~ queue commands",
                #"    Attributes.DelaySeconds: "5""#,
                #"    Attributes.VisibilityTimeout: "60" -> (none)"#,
                "~ rule sales/large-sales",
                #"    EventPattern: {"source":["till"],\#(detail) -> {"source":["pos"],\#(detail)"#,
                "+ source pos",
                #"    Kind: "bearer""#,
                #"    EventBusName: "sales""#,
                #"    Secret: "${secret.till}""#,
                "- source till",
                "~ link",
                "    metered: true -> (none)",
            ]
        )
    }

    @Test func linesAndOrderChangeNoDigest() throws {
        let first = try state("buses: [{Name: a, Description: \u{E9}}, {Name: b}]")
        let second = try state("\nbuses:\n- Name: b\n- Description: \u{E9}\n  Name: a")
        #expect(first.digest == second.digest && second.diff(from: first).isEmpty)
        let third = try state("buses: [{Name: a, Description: e\u{301}}, {Name: b}]")
        #expect(first.digest != third.digest && third.diff(from: first).count == 1)
    }
}
