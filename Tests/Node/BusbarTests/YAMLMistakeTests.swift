import EventModel
import Rollouts
import Testing

@testable import NodeSettings
@testable import TextFiles
@testable import busbar

struct YAMLMistakeTests {
    private static let node = """
        data: /data
        listeners: [{port: 42300}]
        admin: {port: 42301}
        accounts: [{id: "111122223333", keys: [{id: AKIAEXAMPLEACCOUNTA0, secret: averylongsecretvalue0001}]}]

        """

    private func refusal(_ text: String) throws -> String {
        try #require(throws: TemplateError.self) { try TemplateSamples.state(text) }.description
    }

    /// Each mistake is on line 4, and other lines follow it.
    @Test(arguments: [
        ("Principal: *", "begins with *, which has a meaning in YAML: put the value in quotes, as in \"*\""),
        ("Action: [*]", "begins with *"),
        ("numeric: [>=, 5]", "begins with >, which has a meaning in YAML: put the value in quotes, as in \">=\""),
        ("Description: >= 5", "begins with >"),
        ("Description: |x", "begins with |"),
        ("Description: @shop", "begins with @"),
        ("Description: `shop`", "begins with `"),
        ("Description: %shop", "begins with %"),
        ("Description: & more", "begins with &"),
        ("Description: - more", "begins with -"),
        ("Description: !a!b c", "begins with !"),
        ("Topics: [#]", "a # within brackets, where it begins a comment: put the value in quotes"),
        ("Topics: [\"a]\", #]", "a # within brackets"),
        ("Settings: {Topics: [a/#, #]}", "a # within brackets"),
        ("Topic: #", "# begins a comment, so the value is empty"),
        ("Topic: {$.detail.id}/set", "begins with {, which YAML reads as a mapping: put the whole value in quotes"),
        ("Topic: {$.detail['switch:0']}/set", "begins with {"),
        ("Topic: {$.detail.id}", "begins with { as a mapping: put it in quotes"),
        ("Topic: {levels:$.detail.id}", "begins with { as a mapping: put it in quotes"),
        ("Tags: [{Key: {$.detail.id}/set}]", "begins with {"),
        ("Description: [old] till", "begins with [, which YAML reads as a list"),
        ("InputPathsMap: {a: $.detail['switch:0']}", "a value with [ within [ ] or { }, where it needs quotes"),
        ("InputPath: \"$.detail[\"switch:0\"]\"", "text after a closing quote"),
        ("Description: 'the shop's till'", "text after a closing quote"),
        ("Tags: [],", ", after the end of its value: remove it"),
        ("Description: Note: large", "a colon within a value, where it would end a key: put the value in quotes"),
        ("Resource: arn:aws:s3:::", "a colon within a value"),
        ("Action: [sqs:]", "a colon within a value"),
        ("Description: “Note: large”", "typographic quotes"),
        ("Action: [“${var.a}”]", "typographic quotes"),
        ("Description:\u{A0}a", "a no-break space"),
        ("\tDescription: a", "a tab where YAML needs spaces"),
        ("Description: *nmae", "did you mean *name of line 1?"),
        ("Description: *late", "does not follow the value of its anchor on line 6"),
        ("Description: *something", "without an anchor (&NAME): correct the name, or put"),
        ("Name: b", "buses[0].Name stands twice (first on line 3)"),
    ])
    func theCauseIsNamedWithItsLine(mistake: String, words: String) throws {
        let error = try refusal("name: &name t\nbuses:\n- Name: a\n  \(mistake)\n  Tags: []\n- Name: &late b\n")
        #expect(error.contains(/line 4\b/) && error.contains(words), "\(error)")
    }

    @Test(arguments: [
        (">=", "begins with >"), (">", "write \">\""), (">5", "write \">\""), ("#", "# begins a comment"),
        ("#ff0000", "# begins a comment"), ("*", "begins with *"), ("!= 5", "no tags"),
    ])
    func aSignInAListIsNamed(entry: String, words: String) throws {
        let error = try refusal("name: t\nrules:\n- EventPattern:\n    a:\n    - \(entry)\n    - 5\n  Name: r\n")
        #expect(error.contains(/line 5\b/) && error.contains(words), "\(error)")
    }

    @Test func aNoBreakSpaceAfterTheFirstKeyIsNamed() throws {
        #expect(try refusal("name:\u{A0}t\n\nbuses: []").hasPrefix("it is not YAML: line 1 has a no-break space"))
    }

    @Test func aRepeatedKeyIsNamedInCompactJSON() throws {
        #expect(try refusal("{\"name\":\"a\",\n\"name\":\"b\"}") == "line 2: name stands twice (first on line 1)")
    }

    @Test(arguments: [
        "{source: !Not [test]}", "{source: ! [test]}", "{source: [! test]}", "{source: [!Ref a]}",
        "{source: [!Sub \"a\"]}", "!If {source: [a]}", "{!Not source: [a]}", "{source: !!set {a}}",
        "{source: !!str [a]}", "{source: [!!binary YQ==]}", "{source: [!<tag:example.com,2020:a> b]}",
    ])
    func aTagIsRefusedInATemplate(pattern: String) throws {
        let error = try refusal("name: t\nrules: [{Name: r, EventPattern: \(pattern)}]")
        #expect(error.hasPrefix("line 2: Busbar evaluates no tags") && error.contains("anything-but"), "\(error)")
    }

    @Test func aStandardTagIsAcceptedIfItConvertsNothing() throws {
        let text = "name: t\nrules: !!seq [!!map {Name: r, EventPattern: {detail: {on: [VALUES]}}}]"
        let state = try TemplateSamples.state(text.replacing("VALUES", with: "!!int 1, !!bool true, !!str 2, '!a'"))
        #expect(state.resources[0].fields["EventPattern"] == #"{"detail":{"on":[1,true,"2","!a"]}}"#)
        for value in ["!!int '1'", "!!bool yes", "!!null a", "!!float .5"] {
            #expect(try refusal(text.replacing("VALUES", with: value)).hasPrefix("line 2: a tag cannot convert"))
        }
    }

    @Test(arguments: [
        "node: !env name", "regions: !Not [us-east-1]", "store: !include {}", "node: !a-secret-0123 b",
        "store: !include store.yaml", "!env node: a", "node: !!binary bmFtZQ==",
        "services: [{key: {id: K, secret: !env A_VARIABLE_WITH_A_LONG_NAME}}]",
    ])
    func aTagInAConfigurationIsRefused(line: String) throws {
        // A reload reads a file with mistakes, and must not take the name of a variable for a secret either.
        let error = try #require(throws: ConfigurationFile.Invalid.self) {
            try ConfigurationFile.read(Self.node + line, file: "/node.yaml", environment: [:])
        }
        #expect(error.problems == ["line 5 has a tag. \(YAMLText.tagRule)"])
        #expect(throws: SettingsRefusal.self) { try SettingText.parse(line) }
    }

    /// Each level doubles the one before. The parser itself hashes a key, and a repeated key makes the reader walk all values.
    @Test(arguments: [(1, ""), (1, "? *a60\n: x"), (1, "a0: x"), (10_000, "")])
    func aliasesCannotExplodeAConfiguration(length: Int, end: String) throws {
        let levels = (1...60).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }.joined()
        let text = "a0: &a0 \(String(repeating: "x", count: length))\n" + levels + end
        let error = try #require(throws: ConfigurationFile.Invalid.self) {
            try ConfigurationFile.parse(Self.node + text, file: "/node.yaml", environment: [:])
        }
        let limit = length == 1 ? "2000000 values" : "268435456 bytes"
        #expect(error.problems == ["line \(length == 1 ? 24 : 19): with its aliases, the file has more than \(limit)"])
        #expect(throws: SettingsRefusal.self) { try SettingText.parse(text) }
    }

    @Test func onlyAliasesExceedTheLimitOfValues() {
        let text = String(repeating: "1,", count: 2_500_000)
        #expect(YAMLBounds.Limits(for: text).values > 2_500_000)
    }

    @Test func aChainOfAliasesCannotOverflowTheStack() throws {
        let text = "- &a0 x\n" + (1...200).map { "- &a\($0) [*a\($0 - 1)]\n" }.joined()
        let error = try #require(throws: YAMLText.Failure.self) { try YAMLText.compose(text) }
        #expect(error.problems == ["line 128: values are nested more than 128 levels deep"])
    }

    @Test func thousandsOfAccountsCanShareALargePolicy() {
        let policy = Array(repeating: String(repeating: "x", count: 50), count: 200).joined(separator: ", ")
        let text = "- &policy [\(policy)]\n" + String(repeating: "- *policy\n", count: 5_000)
        #expect(throws: Never.self) { _ = try YAMLText.compose(text) }
    }

    @Test func aConfigurationWithStandardTagsLoads() throws {
        let text = "%YAML 1.1\n--- !!map\n!!str data: ! '/data'\nlisteners: !!seq [{port: !!int '42300'}]\n"
        let configuration = try ConfigurationFile.read(text, file: "/node.yaml", environment: [:]).configuration
        #expect(configuration.dataDirectory == "/data" && configuration.listeners.map(\.port) == [42_300])
    }

    @Test func typographicQuotesAreNamedWhereTheyAreValidYAML() throws {
        let warning = "line 1 has typographic quotes, which YAML reads as letters: write \" or '"
        let text = Self.node.replacing("/data", with: "“/data”")
        let reading = try ConfigurationFile.read(text, file: "/node.yaml", environment: [:])
        #expect(reading.configuration.warnings.first == warning)
        let error = try #require(throws: ConfigurationFile.Invalid.self) {
            try ConfigurationFile.parse("admin: {port: „1“}", file: "/node.yaml", environment: [:])
        }
        #expect(error.problems.first == warning)
        var warnings: [String] = []
        #expect(throws: TemplateError.self) { try TemplateFile.template(in: "name: ‘t’") { warnings.append($0) } }
        #expect(warnings == [warning])
    }

    @Test func quotedNamesInPathsPassThroughPlaceholders() throws {
        let text = """
            name: t
            variables:
              channel: 0
              power: $.detail["switch:0"].apower
            rules:
            - Name: r
              EventPattern: {source: [a]}
              Targets:
              - Id: whole
                Arn: &arn arn:aws:sqs:us-east-1:700000000001:q
                InputPath: $.detail['switch:${var.channel}']
              - Id: parts
                Arn: *arn
                InputTransformer:
                  InputPathsMap: {a: "${var.power}", b: "${var.own}", c: "$['detail']['$${a:b}']"}
                  InputTemplate: '[<a>, <b>, <c>]'
            destinations:
            - Name: d
              Url: mqtts://broker.local
              Topic: out/{$.detail['switch:0'].id}/{${var.own}}
            """
        var edge = TemplateSamples.shop
        edge.variables = try FleetPairs.parse(["own=$.detail['a=b, c:0']"], mayRemove: true).compactMapValues { $0 }
        let template = try FleetTemplate(json: JSONValue(parsing: TemplateFile.template(in: text).json.bytes))
        let resources = try template.check(for: edge).resources
        #expect(resources[0].fields["Topic"] == "out/{$.detail['switch:0'].id}/{$.detail['a=b, c:0']}")
        let targets = try #require(resources[1].fields["Targets"]?.array).compactMap(\.object)
        #expect(targets[0]["InputPath"] == "$.detail['switch:0']")
        let paths: JSONObject = [
            "a": #"$.detail["switch:0"].apower"#, "b": "$.detail['a=b, c:0']", "c": "$['detail']['${a:b}']",
        ]
        #expect(targets[1]["InputTransformer"]?.object?["InputPathsMap"] == .object(paths))
    }
}
