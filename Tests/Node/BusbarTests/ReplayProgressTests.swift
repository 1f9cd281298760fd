import AdminAPI
import EventModel
import Foundation
import NodeSupport
import SansIO
import Testing
import TextFiles

@testable import busbar

/// What `busbar replay` and `busbar archive import` make of their input and output.
@Suite struct ReplayProgressTests {
    private let half: JSONObject = ["percent": 50, "events": 1, "time": "2026-01-15T12:00:00Z"]

    @Test func aTerminalHasABar() throws {
        #expect(
            try ReplayProgress.bar(.init(json: half))
                == "[###############...............] 50 %, 1 event, at 2026-01-15T12:00"
        )
    }

    @Test func otherOutputHasALineForEachTenth() throws {
        var progress = ReplayProgress(isTerminal: false)
        func next(_ view: JSONObject) throws -> String? { progress.next(try ReplayView(json: view)) }
        #expect(try next(["percent": 0]) == "0 %")
        #expect(try next(["percent": 9]) == nil)
        let waiting: JSONObject = ["percent": 9, "events": 0, "isOver": false, "reason": "The replay waits."]
        #expect(try next(waiting) == "9 %, 0 events. The replay waits.")
        #expect(try next(waiting) == nil)
        #expect(try next(half) == "50 %, 1 event, at 2026-01-15T12:00")
    }

    @Test func aDryRunEndsWithATable() throws {
        let view: JSONObject = [
            "state": "COMPLETED", "events": 2, "damaged": 1,
            "matches": .array([
                .object(["rule": "r", "target": "", "events": 2]),
                .object(["rule": "r", "target": "arn:q", "events": 2]),
            ]),
        ]
        #expect(
            try ReplayProgress.result(.init(json: view)) == [
                "COMPLETED: 2 events", "The archive is corrupt in 1 place. The node's log names it.", "rule r   2",
                "  arn:q  2",
            ]
        )
    }

    @Test(arguments: [
        ("A\nB\n", [1, 2]), ("A\r\n\r\nB", [1, 3]), ("A\rB\r", [1, 2]), ("AB", [1, 1]), (" [A, B] ", [1, 1]),
        ("[\n  A\n]\n[][B]", [2, 4]), ("\u{1E}A\n\u{1E}B\n", [1, 2]),
        ("[\n  {\n    \"a\": [\r\n\t1\n    ]\n  },\n  B\n]\n", [2, 7]),
    ])
    func anySequenceOfValuesIsCutIntoLines(form: String, lines: [Int]) throws {
        let (first, second) = (#"{"a": [1]}"#, #"{"b":"}]\"{\\"}"#)
        let bytes = Array(form.replacing("A", with: first).replacing("B", with: second).utf8)
        for size in 1...bytes.count {
            var sequence = JSONSequence()
            var values = try stride(from: 0, to: bytes.count, by: size).flatMap {
                try sequence.add(Array(bytes[$0...].prefix(size)))
            }
            values += try sequence.finish()
            #expect(values.map { String(decoding: $0.bytes, as: UTF8.self) } == [first, second])
            #expect(values.map(\.line) == lines && values.map(\.sharesLine) == [false, lines[0] == lines[1]])
        }
    }

    @Test func brokenValuesStayBroken() throws {
        var sequence = JSONSequence()
        let values = try sequence.add(Array("{\"a\":1\n2}\nwords\n{\"a\n{".utf8)) + sequence.finish()
        #expect(values.map { String(decoding: $0.bytes, as: UTF8.self) } == [#"{"a":1 2}"#, "words", #"{"a"#, "{"])
        #expect(try sequence.add(Array("[{},".utf8)).count == 1)
        #expect(throws: JSONSequence.Failure.self) { try sequence.finish() }
    }

    @Test func timesAreInUTC() throws {
        #expect(try PeriodText.time("2026-01-15T12:00").milliseconds == 1_768_478_400_000)
        #expect(try PeriodText.time("2026-01-15T12:00:01Z").milliseconds == 1_768_478_401_000)
        #expect(throws: (any Error).self) { try PeriodText.time("yesterday") }
    }
}
