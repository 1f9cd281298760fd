import AWSWire
import EventModel
import MemoryPorts
import NodeSettings
import SansIO
import Testing

@testable import AdminAPI

/// What the audit log records of operators (docs/reference/audit-log.md).
@Suite struct OperatorChangesTests {
    private let lines = KeptRecords()
    private let shard = VirtualShard()

    /// Sends a request that the node answers with a body; returns the number of new records.
    private func post(_ target: String, _ body: String, answer: String = "{}") -> Int {
        let changes = OperatorChanges(trail: AuditTrail(log: lines, clock: shard, seed: 1), clock: shard)
        let before = lines.records.count
        let reply = KeptReply()
        let routes = AdminDispatcher()
        routes.audit = { changes }
        routes.serveAll(with: answer)
        var request = HTTPRequest.admin("POST", target, body)
        if body.contains("\n") { request.headers = [HTTPField("content-type", "application/x-ndjson")] }
        #expect(routes.answer(request, reply) && reply.response?.status == 200, "\(target): \(reply.text)")
        return lines.records.count - before
    }

    /// A new route that takes a POST must be listed here as a change, or as a question.
    @Test func eachChangeLeavesOneRecordOfItsInput() throws {
        let questions = [
            "/console/session", "/overview", "/policy/explain", "/policy/simulate", "/archives/export", "/tail",
            "/moves/check", "/fleet/previews", "/rotations/previews", "/guardrails/dry-run", "/config/previews",
            "/guardrails/preview",
        ]
        let drain = #"{"drain":true}"#
        let changes = [
            "/config/reload": #"{"overwriteFrom":"a"}"#, "/iam/keys": #"{"id":"k","action":"delete"}"#,
            "/moves": #"{"account":"1","to":"b"}"#, "/purges": #"{"account":"1"}"#,
            "/tenants": #"{"account":"1","clientToken":"","name":"shop"}"#, "/tenants/remove": #"{"account":"1"}"#,
            "/tenants/quotas": #"{"account":"1","quotas":{"queues":2,"connections":null}}"#,
            "/tenants/suspend": #"{"account":"1","reason":"overdue"}"#, "/tenants/resume": #"{"account":"1"}"#,
            "/teams/put": #"{"account":"1","name":"t","groups":["g"]}"#,
            "/teams/remove": #"{"account":"1","name":"t"}"#,
            "/tenants/batch": #"{"tenants":[{"account":"1"}],"clientToken":""}"#,
            "/tenants/put": #"{"account":"1","noOrganization":true}"#, "/keys": #"{"principal":"1","clientToken":""}"#,
            "/principals/put": #"{"arn":"a","tags":[{"key":"k","value":"v"}]}"#, "/principals/remove": #"{"arn":"a"}"#,
            "/grants": #"{"accounts":["1"],"cell":"b"}"#,
            "/cell/members": #"{"add":{"name":"a","address":"h:1"}}"#, "/cell/hand-over": #"{"to":"a"}"#,
            "/cell/invitations": #"{"seconds":5,"node":"a"}"#, "/drain": drain, "/drain/node": drain,
            "/drain/machine": drain, "/cell/force-purge": "{}",
            "/drain/cell": drain, "/cell/invitations/revocations": #"{"invitation":"a"}"#,
            "/cell/revocations": #"{"node":"a"}"#, "/gateways": #"{"cell":"b","revoke":true}"#,
            "/store/scrub": "{}", "/backup": #"{"directory":"/b"}"#, "/encryption/enable": "{}",
            "/encryption/rotate": #"{"force":true}"#, "/cluster/leave": "{}", "/cluster/keys": #"{"use":"0a"}"#,
            "/edges/invitations": #"{"accounts":["1"],"seconds":5}"#, "/edges/revocations": #"{"name":"e"}"#,
            "/edges/labels": #"{"name":"e","labels":["a=b"]}"#, "/fleet/changes": #"{"action":"resume","name":"t"}"#,
            "/rotations": #"{"id":"r","subject":"root-key"}"#, "/rotations/changes": #"{"id":"r","cancel":true}"#,
            "/replays": #"{"archive":"a","from":1,"before":2}"#, "/archives/import": #"{"archive":"a"}"# + "\n",
            "/dead-letters": #"{"action":"purge","queue":"q"}"#,
            "/config/set": #"{"name":"maximumHops","value":"3"}"#, "/config/unset": #"{"name":"maximumHops"}"#,
            "/backup/enable": #"{"url":"s3://backups"}"#, "/backup/disable": "{}",
            "/kits": #"{"cell":"b","publicKey":"","credential":"","written":1,"replace":true}"#,
            "/guardrails/put": #"{"name":"g","attachments":["o-a"],"policy":"{}"}"#,
            "/guardrails/edit": #"{"name":"g","attach":["o-a"]}"#,
            "/guardrails/remove": #"{"name":"g"}"#, "/guardrails/places": #"{"account":"1","place":"none"}"#,
            "/kits/rehearsals": #"{"cell":"b"}"#, "/group/leaving": #"{"cell":"b","leaving":true}"#,
            "/usage/removed": #"{"cell":"b","month":"2026-12","accounts":[]}"#,
            "/cell/addresses": #"{"member":"a","host":"h"}"#, "/cell/retirements": #"{"cell":"b","confirm":true}"#,
        ]
        for route in AdminRoutes.all where route.method != "GET" && !questions.contains(route.stem) {
            let body = try #require(changes[route.stem], "\(route.name)")
            #expect(route.role == .operator && post(route.stem, body) == 1, "\(route.name)")
            #expect(lines.records.last?["eventName"]?.string == route.name)
            #expect(lines.records.last?["requestParameters"] == (try JSONValue(parsing: body)))
        }
        let bodies = [
            "/moves/check": #"{"account":"1"}"#, "/fleet/previews": #"{"action":"remove","name":"t"}"#,
            "/rotations/previews": #"{"id":"r","subject":"root-key"}"#,
            "/guardrails/preview": #"{"name":"g"}"#,
            "/guardrails/dry-run": #"{"name":"g","attachments":["o-1"],"policy":"{}"}"#,
        ]
        for path in questions { #expect(post(path, bodies[path] ?? "{}") == 0) }
    }

    @Test func aRecordHasOnlyTheEffectiveInputAndNoSecret() {
        let long = String(repeating: "x", count: 600_000)
        #expect(post("/drain", #"{"drain":"\#(long)","other":1,"drain":false}"#) == 1)
        #expect(lines.records.last?["requestParameters"] == .object(["drain": false]))
        #expect(post("/cluster/keys", #"{"add":"5ec2e7"}"#) == 1)
        #expect(lines.records.last?["requestParameters"] == .object([:]))
        #expect(post("/backup/enable", #"{"url":"s3://a:5ec2e7@b","secretAccessKey":"5ec2e7"}"#) == 1)
        #expect(lines.records.last?["requestParameters"] == .object(["url": "(not shown)"]))
        #expect(post("/kits", #"{"cell":"b","publicKey":"5ec2e7","credential":"5ec2e7","written":1}"#) == 1)
        #expect(lines.records.last?["requestParameters"]?.text.contains("5ec2e7") == false)
        #expect(post("/config/set", #"{"name":"offsite.credentials","value":"5ec2e7"}"#) == 1)
        #expect(lines.records.last?["requestParameters"]?.object?["value"] == "(not shown)")
        #expect(post("/replays", #"{"archive":"\#(long)","from":1,"before":2,"rules":["\#(long)"]}"#) == 1)
        #expect(lines.records.last?["requestParameters"]?.bytes.count ?? .max < 10_000)
    }

    /// `busbar dlq list` sends many requests. Their records would push those of changes out of the files.
    @Test func lookingAtDeadLettersIsNoChange() {
        for body in ["{}", #"{"action":"count"}"#, #"{"action":"peek"}"#, #"{"action":"plan"}"#] {
            #expect(post("/dead-letters", body) == 0)
        }
        #expect(post("/dead-letters", #"{"action":"redrive"}"#, answer: #"{"done":0,"wait":"much to do"}"#) == 0)
        for action in ["redrive", "send", "purge"] {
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
