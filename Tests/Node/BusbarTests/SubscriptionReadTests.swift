import EventModel
import Foundation
import SansIO
import Testing
import TextFiles

@testable import busbar

/// The parts of `subscription read`. `retained/test_pull_commands.py` runs the command.
@Suite struct SubscriptionReadTests {
    private static let bodies: [(text: String, line: String)] = [
        (#"{"a":1}"#, #"{"a":1}"#),
        (
            "{\r\n\t\"a b\": [1.50e+3, -0, {}, [], false, null],\n \"é😀\": \"x\\n\\u00e9 \"\n}\n",
            #"{"a b":[1.50e+3,-0,{},[],false,null],"é😀":"x\n\u00e9 "}"#
        ),
        ("[ 1,\n2 ]", "[1,2]"), (" \"text\"\n", #""text""#), ("AAEC/w==", #""AAEC/w==""#),
        ("two\nlines", #""two\nlines""#),
        ("{\"a\":\n1} 2", #""{\"a\":\n1} 2""#), ("{\"a\": \"\n\"}", #""{\"a\": \"\n\"}""#), ("", #""""#),
    ]

    private func line(_ text: String) -> [UInt8] {
        var bytes: [UInt8] = []
        JSONLine.append(Array(text.utf8), to: &bytes)
        return bytes
    }

    @Test func eachBodyIsOneLineOfJSON() {
        let deep = String(repeating: "[", count: 5_000) + String(repeating: "]", count: 5_000)
        for body in Self.bodies + [("21.5\n", "21.5"), (deep + "\n", deep)] {
            #expect(String(decoding: line(body.text), as: UTF8.self) == body.line + "\n")
        }
    }

    @Test func everyTornLineIsRemovedAndNothingElse() throws {
        let path = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: path) }
        func appended(to content: [UInt8]) throws -> String {
            try Data(content).write(to: path)
            let descriptor = open(path.path, O_WRONLY | O_APPEND)
            defer { close(descriptor) }
            try LineFile(descriptor: descriptor).append(line("{}"))
            return String(decoding: try Data(contentsOf: path), as: UTF8.self)
        }
        for body in Self.bodies {
            let whole = Array(body.line.utf8)
            for length in 1..<whole.count {
                #expect(JSONLine.isTorn(Array(whole[..<length])), "\(length) bytes of \(body.line)")
                #expect(JSONLine.isTorn(whole[..<length] + [0, 0]))
            }
            #expect(try appended(to: line("[]") + whole.dropLast()) == "[]\n{}\n")
            #expect(try appended(to: whole) == body.line + "\n{}\n")
        }
        #expect(try appended(to: []) == "{}\n")
        #expect(try appended(to: line("[]") + [0, 0, 0]) == "[]\n{}\n")
        for other in ["a heading", "[section] of another program", "{} x"] {
            #expect(try appended(to: Array(other.utf8)) == other + "\n{}\n")
        }
    }

    @Test func aResponseGivesLinesReceiptsAndSequences() throws {
        let messages: [JSONValue] = Self.bodies.enumerated().map { index, body in
            .object([
                "MessageId": "Body", "Body": .string(body.text),
                "Attributes": .object(["SequenceNumber": .string("000\(20 - index)")]),
                "ReceiptHandle": .string("r/\(index)"),
            ])
        }
        let response: JSONValue = .object(["Other": .array([.object([:])]), "Messages": .array(messages)])
        let batch = try ReceivedBatch(response: response.bytes)
        #expect(String(decoding: batch.lines, as: UTF8.self) == Self.bodies.map { $0.line + "\n" }.joined())
        #expect(batch.receipts == Self.bodies.indices.map { "r/\($0)" })
        #expect(batch.sequences == 12...20)
        #expect(try ReceivedBatch(response: Array("{}".utf8)).count == 0)
        for wrong in ["", "<html>", "[]", #"{"Messages":[{"Body":"x"}]}"#, #"{"Messages":[{"Body":"x""#] {
            #expect(throws: JSONError.self) { try ReceivedBatch(response: Array(wrong.utf8)) }
        }
    }

    private func review(
        _ horizon: inout ReadHorizon,
        next: Int,
        head: Int?,
        visible: Int = 0,
        hidden: Int = 0,
        oldest: Duration? = nil,
        at now: Duration = .zero
    ) -> Bool {
        var status: JSONObject = ["state": "running", "nextSequence": .integer(next)]
        status["headSequence"] = head.map { .integer($0) }
        let depth = ConsumedQueue.Depth(visible: visible, hidden: hidden, delayed: 0, oldest: oldest)
        return horizon.review(SubscriberProgress(status), onTheWay: 0, depth: depth, now: now)
    }

    @Test func aBusyPullQueueEndsAtTheHeadOfTheStart() {
        var horizon = ReadHorizon(isPull: true)
        var ends = [review(&horizon, next: 1, head: nil), review(&horizon, next: 1, head: 100, visible: 99)]
        // The batch of a killed run is hidden, and then comes back.
        ends += [
            horizon.ends(with: nil), review(&horizon, next: 150, head: 150, hidden: 9), horizon.ends(with: 150...160),
        ]
        ends += [
            review(&horizon, next: 161, head: 170, visible: 18), horizon.ends(with: 1...9),
            review(&horizon, next: 161, head: 170, visible: 9),
            horizon.ends(with: 161...169),
        ]
        ends += [review(&horizon, next: 170, head: 180, visible: 10), horizon.ends(with: 170...179)]
        #expect(ends == Array(repeating: false, count: 10) + [true])
    }

    @Test func aBusyQueueWithCopiesEndsWhenItsOldestMessageIsNew() {
        var horizon = ReadHorizon(isPull: false)
        var ends = [review(&horizon, next: 50, head: 100, at: .seconds(10))]
        ends += [review(&horizon, next: 100, head: 120, visible: 50, at: .seconds(20)), horizon.ends(with: 0...0)]
        ends += [review(&horizon, next: 130, head: 130, visible: 5, oldest: .seconds(6), at: .seconds(25))]
        ends += [review(&horizon, next: 140, head: 140, visible: 5, oldest: .seconds(6), at: .seconds(27))]
        #expect(ends == [false, false, false, false, true])
    }

    @Test func onlyDigitsAreASequenceNumber() throws {
        #expect(try LogPoint.orSequence("2030") == .sequence(2_030))
        #expect(try LogPoint.orSequence("00000000000000000007") == .sequence(7))
        #expect(try ["2030-01-01", "90m"].allSatisfy { try LogPoint.orSequence($0).seconds != nil })
        for wrong in ["", "0", "-1", "+1", "1.5", "1e3", "٧", "99999999999999999999"] {
            #expect(throws: (any Error).self) { try LogPoint.orSequence(wrong) }
        }
        #expect(throws: (any Error).self) { try LogPoint("7") }
    }

    @Test func aDeadConsumerShowsWithEitherKindOfQueue() {
        for isPull in [true, false] {
            let queue: JSONObject = [
                "isPull": .bool(isPull), "messages": 47_507, "oldestMilliseconds": 1_800_000,
                "idleMilliseconds": 1_200_000,
                "isUnattended": true,
            ]
            let lag: JSONValue = isPull ? 47_507 : 0
            let fields: JSONObject = [
                "name": "billing", "kind": "retained", "verdict": "unattended", "lagEvents": lag, "waiting": lag,
                "queue": .object(queue),
            ]
            let report = SubscriptionReport(fields: fields, now: .zero)
            let text = report.lines.joined(separator: "\n")
            #expect(text.contains("47507 messages, the oldest from 30 min ago") && text.contains("none for 20 min"))
            let row = AccountID("111122223333").map {
                SubscriptionReport.table([report], account: $0)[1].split(separator: " ")
            }
            #expect(row?.prefix(6) == ["billing", "unattended", "-", "47507", "30", "min"])
        }
    }
}
