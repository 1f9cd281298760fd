import EventModel
import EventPattern
import Expressions
import SansIO
import Testing

@testable import EventShapes

@Suite struct EventShapeTests {
    private func shape(_ texts: String...) throws -> EventShape {
        var shape = EventShape(keepsExamples: true)
        for text in texts { shape.add(try JSONValue(parsing: text), at: .zero) }
        return shape
    }

    @Test func keysThatLookLikeDataAreToldFromNames() {
        let data = [
            "42", "2030-01-31", "5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00", "ann@example.com", "sku-100", "u_82736",
            "deadbe3f",
        ]
        let names = [
            "total", "address2", "sha256", "iso8601", "@type", "detail-type", "x-amz-id-2", "größe", "facade", "",
        ]
        #expect((data + names).filter(DataKeys.looksLikeData) == data)
    }

    @Test func theSchemaRequiresWhatEveryObjectHas() throws {
        let (first, second) = (#"{"a":[{"b":1,"c":true},{"b":1}]}"#, #"{"a":null,"d":{"7":"x"}}"#)
        let expected = """
            {"$schema":"https://json-schema.org/draft/2020-12/schema","title":"t","type":"object","properties":{\
            "a":{"type":["array","null"],"items":{"type":"object","properties":{"b":{"type":"number","examples":[1]},\
            "c":{"type":"boolean","examples":[true]}},"required":["b"]},"examples":[null]},\
            "d":{"type":"object","additionalProperties":{"type":"string","examples":["x"]}}},"required":["a"]}
            """
        for whole in [try shape(first, second), try shape(first).merging(shape(second))] {
            #expect(JSONValue.object(whole.schema(title: "t")).text == expected)
            #expect(
                whole.fields.map { "\($0.name) \($0.events)" } == [
                    "a 2", "a[] 1", "a[].b 1", "a[].c 1", "d 1", "d.* 1",
                ]
            )
        }
    }

    @Test func wideAndDeepEventsAreCut() throws {
        let wide = try shape("{" + (0..<900).map { "\"k\($0)\":1" }.joined(separator: ",") + "}")
        let deep = try shape(String(repeating: "[", count: 90) + String(repeating: "]", count: 90))
        #expect(wide.isPartial && wide.fieldCount == EventShape.maximumFields)
        #expect(deep.isPartial && deep.fieldCount == EventShape.maximumDepth)
    }

    @Test func aNameIsFoundAsPatternsFindIt() throws {
        let event = try JSONValue(parsing: #"{"a.b":1,"a":[{"b":"x"},[{"c":[]}]],"ab":null}"#)
        let found = ["a.b", "a", "a.c", "ab", "a.b.c"].map { FieldTypes(of: TextKey($0), in: event).description }
        #expect(found == ["string or number", "object", "absent", "null", "absent"])
    }

    @Test func testsForAbsenceAndComputedPathsReadNoField() throws {
        let pattern = try Pattern.parse(
            #"{"a":[{"exists":false}],"b":{"c":[{"exists":false},1]},"d":[{"exists":true}]}"#
        )
        #expect(ReadFields.of(pattern) == ["b.c", "d"])
        let text =
            "{% $exists($events.Data.a) ? $events.Data.b[0].c : [$lookup($events.Data, 'd'), $events.Data.e.f] %}"
        #expect(ReadFields.of(try Expression(template: text)) == [["Data"], ["Data.b.c"], ["Data.e.f"]])
    }

    @Test(arguments: [
        ("$events[0].Data.a", "a"), ("$events.Data.{'t': a, 'u': b.c}", "a b.c"), ("$events.Data.(a + b)", "a b"),
        ("($d := $events.Data; {'t': $d.a})", "a"), ("($d := Data.a; ($d := Data.b; $d.x) & $d.y)", "a.y b.x"),
        ("Data.a[b > 1]^(c).d", "a.b a.c a.d"), ("Data.a{b: c}", "a a.b a.c"), ("Data.a@$i.[$i.b, c]", "a.b c"),
        ("$map(Data.a, function($i) { $i.b })", "a a.b"), ("Data.a ~> $filter(function($i) { $i.b })", "a a.b"),
        ("($i := Data.a; function($i) { $i.b }(1))", ""), ("Data.a.*.b", "a"), ("Data.a ?? 0", "a"),
        ("Data.a ?? Data.b ?? Data.c", "a|b|c"), ("Data.a ? Data.a : Data.b", "a|b"),
        ("Data.($exists(a) ? [a, id] : [b, id])", "a|b id"), ("$exists(Data.c) ? Data.a : Data.b", "a b"),
    ])
    func anExpressionNamesItsFields(text: String, expected: String) throws {
        let choices = ReadFields.of(try Expression(template: "{% \(text) %}"))
        let names = choices.map { $0.map { $0.text.replacing("Data.", with: "") }.joined(separator: "|") }
        #expect(names.joined(separator: " ") == expected)
    }
}
