import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import NodeRuntime

/// What the audit log records of operators (docs/operations/audit.md).
@Suite struct OperatorChangesTests {
    private final class Lines: AuditLog {
        var records: [JSONObject] = []

        func write(_ line: [UInt8], completion: (() -> Void)?) {
            records.append((try? JSONValue(parsing: line))?.object ?? [:])
            completion?()
        }
    }

    private let lines = Lines()
    private let shard = VirtualShard()

    /// Sends a request that the node answers with a body; returns the number of new records.
    private func post(_ target: String, _ body: String, answer: String = "{}") -> Int {
        let changes = OperatorChanges(trail: AuditTrail(log: lines, clock: shard, seed: 1), clock: shard)
        let before = lines.records.count
        let reply = KeptReply()
        changes.recorded(.admin("POST", target, body), reply)
            .send(HTTPResponse(status: 200, body: Array(answer.utf8)))
        #expect(reply.text == answer)
        return lines.records.count - before
    }

    /// `busbar dlq list` sends many requests. Their records would push those of changes out of the files.
    @Test func lookingAtDeadLettersIsNoChange() {
        for body in ["{}", #"{"action":"count"}"#, #"{"action":"peek"}"#, #"{"action":"plan"}"#] {
            #expect(post("/dead-letters", body) == 0)
        }
        #expect(post("/dead-letters", #"{"action":"redrive"}"#, answer: #"{"done":0,"wait":"much to do"}"#) == 0)
        for action in ["redrive", "purge"] {
            #expect(post("/dead-letters", #"{"action":"\#(action)","queue":"q"}"#, answer: #"{"done":3}"#) == 1)
            #expect(lines.records.last?["requestParameters"] == .object(["action": .string(action), "queue": "q"]))
        }
    }

    @Test func eventsThatComeIntoAnArchiveAreAChange() {
        let body = #"{"archive":"orders","firstLine":1}"# + "\n" + #"{"detail":{"card":4111}}"# + "\n"
        #expect(post("/archives/import", body) == 1)
        #expect(lines.records.last?["requestParameters"] == .object(["archive": "orders", "firstLine": 1]))
        #expect(post("/archives/export", #"{"archive":"orders"}"#) == 0)
    }
}
