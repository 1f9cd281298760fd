import AdminAPI
import EventModel
import Foundation
import NodeSupport
import SansIO
import Testing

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
        #expect(try next(["percent": 0]) == "0 %, 0 events")
        #expect(try next(["percent": 9]) == nil)
        let waiting: JSONObject = ["percent": 9, "isOver": false, "reason": "The replay waits."]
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

    @Test func linesAreCutWhereTheyEnd() throws {
        var lines = LineBatches()
        let first = "the first line\nb\n"
        try lines.add(Data("\(first)c".utf8))
        #expect(try lines.next(isLast: false) == LineBatches.Batch(firstLine: 1, bytes: Array(first.utf8)))
        #expect(try lines.next(isLast: false) == nil)
        try lines.add(Data("d".utf8))
        #expect(try lines.next(isLast: true) == LineBatches.Batch(firstLine: 3, bytes: Array("cd".utf8)))
        #expect(try lines.next(isLast: true) == nil)
    }

    @Test func timesAreInUTC() throws {
        #expect(try PeriodText.time("2026-01-15T12:00").milliseconds == 1_768_478_400_000)
        #expect(try PeriodText.time("2026-01-15T12:00:01Z").milliseconds == 1_768_478_401_000)
        #expect(throws: (any Error).self) { try PeriodText.time("yesterday") }
    }
}
