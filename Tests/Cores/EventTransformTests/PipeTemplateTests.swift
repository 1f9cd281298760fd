import EventModel
import EventTransform
import SansIO
import Testing

@Suite struct PipeTemplateTests {
    private static let record =
        #"{"body":{"id":7,"name":"x"},"odd":{"q":"a\",\"b\":\"\\\n"},"list":[{"n":1},{"n":null}]}"#

    private func render(_ text: String, _ input: String = record, isStrict: Bool = false, limit: Int = 10_000)
        -> String?
    {
        PipeTemplate(text, constants: ["aws.pipes.pipe-name": "p"], isStrict: isStrict)
            .render(
                Array(input.utf8),
                document: Array(input.utf8),
                time: CivilTime(Timestamp.zero),
                maximumBytes: limit,
                work: WorkBudget()
            )
            .map { String(decoding: $0, as: UTF8.self) }
    }

    @Test(arguments: [
        (#"{"n": <$.body.name>}"#, #"{"n": "x"}"#), (#"{"n": "<$.body.name>"}"#, #"{"n": "x"}"#),
        (#"{"d": <$.body>}"#, #"{"d": {"id":7,"name":"x"}}"#), (#"{"m": <$.body.missing>}"#, #"{"m": ""}"#),
        ("Hello, <$.body.name>", "Hello, x"), (#""Body is <$.body>""#, #""Body is {id:7,name:x}""#),
        ("<$.body>", #"{"id":7,"name":"x"}"#), ("<$.body.name>", "x"), ("[<$.list[*].n>]", "[[1,null]]"),
        ("[INFO] <b><<aws.pipes.pipe-name>></b>", "[INFO] <b><p></b>"), ("<$.body.id>.<$.body.id>", "7.7"),
        ("[<aws.pipes.event.ingestion-time>]", #"["1970-01-01T00:00:00.000Z"]"#), ("<aws.pipes.event>", record),
    ])
    func fillsPathsAndVariables(template: String, expected: String) { #expect(render(template) == expected) }

    @Test func strictCompatibilityDropsTheQuotesOfASinglePath() {
        #expect(render("<$.body>", isStrict: true) == "{id:7,name:x}")
    }

    @Test func anInputThatIsNoJSONBecomesAString() {
        #expect(render("[<aws.pipes.event>,<$.a>]", "a \"b") == #"["a \"b",""]"#)
    }

    @Test func aResultOverTheLimitIsRefused() {
        #expect(render("a <$.body>", limit: 10) == nil)
        #expect(render("<$.body.name>", limit: 1) == "x")
    }

    @Test func noValueChangesTheStructureOfAJSONTemplate() throws {
        var generator = SeededGenerator(seed: 1)
        let values = ["<$.odd>", "<$.odd.q>", "<$.none>", "<$>", "<$.list[*]>", "<aws.pipes.event.json>"]
        let pieces = values + ["\"", "\\", "<", ">", "{", "]", "$", "é", " ", "<$."]
        func pick(_ texts: [String]) -> String { texts.randomElement(using: &generator) ?? "" }
        for _ in 0..<500 {
            let text = try #require(render(#"{"a":\#(pick(values)),"c":"\"\#(pick(values))\\\#(pick(values))"}"#))
            #expect(try JSONValue(parsing: text).object?.members.map(\.key) == ["a", "c"])
            #expect(render((0..<8).map { _ in pick(pieces) }.joined()) != nil)
        }
    }
}
