import Expressions
import SansIO
import Testing

@Suite struct ExpressionTests {
    @Test func onlyAWholeStringIsAnExpression() {
        #expect(["{% 1 %}", "{%1%}", "{%%}", " {% 1 %}", "\t{% 1 %}\r\n"].allSatisfy(Expression.isExpression))
        #expect(!["{%}", " {%} ", "a {% 1 %}", "{% 1 %} a", "1", "", " "].contains(where: Expression.isExpression))
        #expect(throws: Never.self) { try Expression(template: "\n {% 1 %}\n") }
        let error = #expect(throws: ExpressionError.self) { try Expression(template: "  {% 1 + $nope(2) %}\n") }
        #expect(error?.position == 10)
        #expect(throws: ExpressionError.self) { try Expression(template: "1") }
    }

    @Test(arguments: [
        ("'é' + ", "S0207", 11), ("{'a' 1}", "S0202", 9), ("1 + $nope(2)", "T1006", 8), ("1 ~> $nope", "T1006", 9),
        ("sum([1])", "T1005", 4), ("$eval('1')", "T1006", 4), ("'open", "S0101", 4),
        ("$match('', /a{2,1}/)", "S0303", 15),
        ("%.a", "S0217", 4), ("false ? $nope() : 1", "T1006", 12),
    ])
    func aMistakeIsRefusedWithItsPosition(text: String, code: String, position: Int) throws {
        let error = try #require(throws: ExpressionError.self) { try Expression(template: "{% \(text) %}") }
        #expect(error.kind == .syntax && error.code == code && error.position == position)
    }

    @Test func aFailureHasItsPositionAndItsSteps() throws {
        let error = try #require(failure("1 + $assert(false, 'no id')"))
        #expect(error.description == "no id at position 8 (D3141)")
        #expect(error.kind == .evaluation && error.steps > 0)
    }

    @Test func aStringIsUnquoted() throws {
        #expect(try evaluate("'1'").isString && !evaluate("1").isString)
        #expect(answer("'1'") == answer("1"))
    }

    @Test func eventsIsTheThreePartsOrABatch() {
        #expect(
            answer("$events", on: input("7"))
                == #"{"Data":7,"Metadata":{"tenant":"t1"},"SystemMetadata":{"aws:EventId":"e1"}}"#
        )
        let events = ["1", "2"].map { ExpressionInput.Event(data: Array($0.utf8), metadata: [], systemMetadata: []) }
        let batch = ExpressionInput(batch: events, now: .zero, seed: 0)
        #expect(answer("[$count($events), $events[1].Data, $sum($events.Data)]", on: batch) == "[2,2,3]")
        #expect(answer("$events", on: ExpressionInput(batch: [events[0]], now: .zero, seed: 0)) == #"[{"Data":1}]"#)
    }

    @Test func theLastOfTwoMembersWithOneNameCounts() {
        #expect(answer("$events.Data.a", on: input(#"{"a":1,"\u0061":2}"#)) == "2")
    }

    @Test func chanceFollowsFromTheSeed() {
        let answers = [1, 1, 2].map { answer("[$uuid(), $random(), $shuffle([1..9])]", on: input(seed: $0)) }
        #expect(answers[0] == answers[1] && answers[0] != answers[2])
        #expect(answer("$random(3)", on: input(seed: 1)) == answer("$random(3)", on: input(seed: 2)))
    }

    @Test(arguments: [
        ("1 + $millis()", []), ("$events", [""]), ("$keys()", [""]), ("$events.Data.a.%.b", [""]),
        ("$events.*.a", [""]),
        ("$events.Data.a.b + $sum($events.Data.c.(d * e))", ["Data.a.b", "Data.c"]),
        ("[$events.Data.a[x = $events.Metadata.m].b, Data.a.c]", ["Data.a", "Metadata.m"]),
        ("Data.a ~> $string()", ["Data.a"]), ("Data.x@$v.y", ["Data"]), ("Data@$v.Metadata", [""]),
    ])
    func theFieldsThatAreReadAreKnown(text: String, paths: [String]) throws {
        #expect(try Expression(template: "{% \(text) %}").fieldPaths.map { $0.joined(separator: ".") } == paths)
    }

    @Test func whatIsNotNamedCostsLittle() throws {
        let large = #"{"rest":[\#(Array(repeating: #"{"k":[1,2]}"#, count: 40_000).joined(separator: ","))],"id":7}"#
        #expect(answer("$events.Data.id", on: input(large), limits: .onShard) == "7")
    }
}
