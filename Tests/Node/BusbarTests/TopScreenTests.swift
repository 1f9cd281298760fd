import EventModel
import SansIO
import Testing

@testable import busbar

/// What `busbar top`, `busbar tail` and `busbar dlq` print.
@Suite struct TopScreenTests {
    private let long = String(repeating: "x", count: 300)

    private func view(_ seconds: Int, accepted: Int) -> JSONObject {
        let account: JSONObject = ["account": "111122223333", "accepted": .integer(accepted), "waiting": 3]
        let target: JSONObject = [
            "account": "111122223333", "target": "arn:aws:sqs:us-east-1:111122223333:orders", "waiting": 3,
            "rule": "arn:aws:events:us-east-1:111122223333:rule/r", "isFailing": true, "error": .string("BAD: \(long)"),
            "oldest": .integer(seconds * 1_000 - 300_000),
        ]
        return [
            "time": .integer(seconds * 1_000), "accepted": .integer(accepted), "waiting": 3,
            "accounts": .array([.object(account)]), "targets": .array([.object(target)]),
        ]
    }

    @Test func ratesAreThoseBetweenTwoPictures() throws {
        let screen = TopScreen(view: view(1_004, accepted: 90), former: view(1_002, accepted: 50))
        #expect(screen.lines.first?.hasPrefix("accepted 20/s   delivered -") == true)
        #expect(screen.lines.contains { $0.hasPrefix("111122223333  20 ") })
        #expect(screen.json["perSecond"]?.object?["accepted"]?.integer == 20)
        // The node has started again in between.
        let restarted = TopScreen(view: view(1_004, accepted: 1), former: view(1_002, accepted: 50))
        #expect(restarted.lines.first?.hasPrefix("accepted -") == true)
    }

    @Test func theAccountThatUsesTheMostTimeNowComesFirst() {
        func view(_ seconds: Int, _ microseconds: [Int]) -> JSONObject {
            let accounts = zip(["111122223333", "444455556666"], microseconds).map { account, time in
                JSONValue.object([
                    "account": .string(account), "cpuMicroseconds": .integer(time), "memoryBytes": .integer(time * 20),
                ])
            }
            return ["time": .integer(seconds * 1_000), "accounts": .array(accounts)]
        }
        let screen = TopScreen(view: view(12, [9_020_000, 500_000]), former: view(10, [9_000_000, 0]))
        let rows = screen.lines.suffix(3).map { $0.split(separator: " ") }
        #expect(rows[0].suffix(2) == ["CPU", "MEMORY"])
        #expect(rows[1].first == "444455556666" && rows[1].suffix(3) == ["25%", "9765", "KB"])
        #expect(rows[2].suffix(3) == ["1%", "172", "MB"])
        let rates = screen.json["accounts"]?.array?.last?.object?["perSecond"]?.object
        #expect(rates?["cpuMicroseconds"]?.integer == 250_000)
    }

    @Test func keptDeliveriesAreNotShownAsLost() {
        let screen = TopScreen(
            view: ["time": 1_000, "deadLettered": 2, "lost": 5, "kept": 4, "keptLetters": 7],
            former: ["time": 0, "deadLettered": 0, "lost": 0, "kept": 0]
        )
        #expect(screen.lines[0].contains("dead letters 6/s   lost 1/s") && screen.lines[1].hasPrefix("7 kept letters"))
        #expect(screen.json["perSecond"]?.object?["lost"]?.integer == 5)
    }

    @Test func thePictureFitsItsTerminal() {
        var screen = TopScreen(view: view(1_004, accepted: 90), former: nil, width: 80, height: 6)
        #expect(screen.lines.count <= 6 && screen.lines.allSatisfy { $0.count <= 80 })
        #expect(screen.lines.contains { $0.hasPrefix("FAILS  sqs:orders  r ") && $0.contains("5 min") })
        screen.hasColour = true
        #expect(screen.lines.contains { $0.hasPrefix("\u{1B}[31mFAILS") })
    }

    @Test func anEventIsOneLine() {
        let event = "{\"time\":\"2026-01-15T12:34:56Z\",\"source\":\"a\",\n\"detail-type\":\"t\",\"detail\":{\"n\":1}}"
        #expect(TailCommand.text(event) == #"12:34:56  a  t  {"n":1}"#)
        #expect(TailCommand.line(event).split(whereSeparator: \.isNewline).count == 1)
    }

    @Test func controlCharactersDoNotReachTheTerminal() {
        #expect(ShortText.cut("a\u{1B}[2Jb\nc", to: 20) == "a [2Jb c")
        #expect(ShortText.cut("abcdef", to: 4) == "abc…")
        #expect(ExplainCommand.lines(["lines": .array(["a\u{1B}[2J", "    b"])]) == ["a [2J", "    b"])
        // Some terminals take this character for the two that begin a command.
        #expect(!TailCommand.text("{\"detail\":{\"n\":\"\u{9B}2J\"}}").unicodeScalars.contains("\u{9B}"))
        #expect(ShortText.duration("7d") == .seconds(604_800) && ShortText.duration("7") == nil)
    }

    @Test func lettersOfSeveralPagesAreAddedUp() throws {
        let group: JSONObject = ["reason": "R", "target": "t", "rule": "r", "count": 2, "oldest": 5_000]
        var held = group
        held["obstacle"] = "the rule does not exist any more"
        var sum = LetterSum()
        for _ in 0..<2 { sum.add(["groups": .array([.object(group), .object(held)]), "received": 1]) }
        #expect(sum.free == 4 && sum.held == 4 && sum.received == 2)
        #expect(
            sum.lines(account: nil, now: Timestamp(milliseconds: 65_000)).dropFirst().first
                == "4        60 s    R       t       r"
        )
        #expect(sum.obstacles(account: nil).count == 2)
    }
}
