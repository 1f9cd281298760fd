import AWSWire
import Accounting
import EventModel
import Functions
import MemoryNode
import MemoryPorts
import Router
import SansIO
import TestSupport
import Testing

@Suite struct CompressedCallTests {
    /// Keeps the work until the test lets it run.
    private final class HeldWork: SidePort {
        var jobs: [() -> Void] = []

        func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
            jobs.append { then(work()) }
        }
    }

    private let scene = APIScene { $0.gunzip = RunLength.decode }
    private let entries = Array(#"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#.utf8)

    private func request(_ body: [UInt8], _ encoding: String = "gzip") -> HTTPRequest {
        var request = scene.plain("AWSEvents.PutEvents", "")
        request.body = body
        request.headers.append(HTTPField("content-encoding", encoding))
        return request
    }

    private func put(_ body: [UInt8], _ encoding: String = "gzip") -> APIScene.Answer {
        scene.call(scene.signed(request(body, encoding), service: "events"))
    }

    private func isAtRest(_ scene: APIScene) -> Bool {
        scene.router.ledger.memory.bytes(for: .requests) == 0
            && scene.router.ledger.accounts.allSatisfy { $0.callsUnderWay == 0 }
    }

    @Test(arguments: ["gzip", "GZip", "x-gzip", "identity, gzip"]) func aCallIsDecoded(encoding: String) {
        for claimed in [nil, 1, 1 << 31] {
            #expect(put(RunLength.encode(entries, claiming: claimed), encoding).body["FailedEntryCount"] == 0)
        }
        #expect(isAtRest(scene))
    }

    @Test func formsAndCloudEventsAreDecodedToo() {
        var form = request(RunLength.encode(Array("Action=CreateQueue&QueueName=packed".utf8)))
        form.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        form.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded"))
        #expect(scene.call(scene.signed(form, service: "sqs")).text.contains("/packed</QueueUrl>"))
        var event = request(RunLength.encode(Array(#"{"specversion":"1.0","id":"1","source":"s","type":"t"}"#.utf8)))
        event.target = "/cloudevents/default"
        event.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        event.headers.append(HTTPField("content-type", "application/cloudevents+json"))
        #expect(scene.call(scene.signed(event, service: "events")).body["FailedEntryCount"] == 0)
        event.body.removeLast()
        #expect(scene.call(scene.signed(event, service: "events")).message?.contains("gzip data") == true)
        #expect(isAtRest(scene))
    }

    @Test func refusalsNameTheirCause() {
        let packed = RunLength.encode(entries)
        let run: [[UInt8]] = Array(repeating: [255, 32], count: 17_000)
        let bomb: [UInt8] = [0x1F, 0x8B] + Array(run.joined()) + [1, 0, 0, 0]
        let cases: [([UInt8], String, Int, String)] = [
            (packed, "br", 415, "br is not supported"), (packed, "gzip, gzip", 415, "gzip, gzip is not"),
            (packed + [0], "gzip", 400, "not valid and complete"), ([1, 2], "gzip", 400, "not valid and complete"),
            (bomb, "gzip", 413, "limit of 4194304 bytes"),
        ]
        for (body, encoding, status, text) in cases {
            let answer = put(body, encoding)
            #expect(answer.status == status && answer.message?.contains(text) == true, "\(answer.text)")
        }
        #expect(scene.call(request(packed)).message?.contains("cannot have a Content-Encoding") == true)
        #expect(isAtRest(scene))
    }

    @Test(arguments: ["gzip", "utf-8", "br"]) func aJSONObjectIsTakenWhateverTheHeaderSays(encoding: String) {
        #expect(put(entries, encoding).body["FailedEntryCount"] == 0)
    }

    @Test(arguments: ["br", "iso-8859-1"]) func anUnknownEncodingRefusesOnlyWhatCannotBeRead(encoding: String) {
        var form = request(Array("Action=CreateQueue&QueueName=plain".utf8), encoding)
        form.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        form.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded"))
        #expect(scene.call(scene.signed(form, service: "sqs")).status == 200)
        form.body = [0x8B, 0x02, 0x80]
        #expect(scene.call(scene.signed(form, service: "sqs")).status == 415)
        #expect(put(Array("text".utf8), encoding).message?.contains("not a JSON object") == true)
        for (type, status) in [("application/octet-stream", 200), ("application/json", 415)] {
            var event = form
            event.target = "/cloudevents/default"
            event.headers.removeAll { $0.name == "content-type" }
            let attributes = [("specversion", "1.0"), ("id", "1"), ("source", "s"), ("type", "t")]
            event.headers += [HTTPField("content-type", type)] + attributes.map { HTTPField("ce-\($0.0)", $0.1) }
            #expect(scene.call(scene.signed(event, service: "events")).status == status)
        }
    }

    @Test func aLargeBodyIsDecodedBesideTheShardAndOnlyAfterItsSignature() {
        let side = HeldWork()
        let held = APIScene {
            $0.gunzip = RunLength.decode
            $0.side = side
        }
        let large = request(RunLength.encode(entries + [UInt8](repeating: 32, count: 200_000)))
        #expect(held.call(held.signed(large, service: "events", secret: "wrong")).status >= 400 && side.jobs.isEmpty)
        let replies = [CapturedReply(), CapturedReply()]
        for reply in replies { held.front.handle(held.signed(large, service: "events"), reply) }
        held.shard.run()
        #expect(side.jobs.count == 2 && held.router.ledger.memory.bytes(for: .requests) >= 400_000)
        replies[1].onCancel?()
        while let job = side.jobs.popLast() { job() }
        held.shard.run()
        #expect(replies.map { $0.response?.status } == [200, nil])
        // A connection releases this when its client leaves.
        replies[1].onCancel = nil
        #expect(isAtRest(held))
    }

    @Test func anAccountHasFewBodiesOnOtherThreads() {
        let side = HeldWork()
        let held = APIScene {
            $0.gunzip = RunLength.decode
            $0.side = side
        }
        let large = request(RunLength.encode(entries + [UInt8](repeating: 32, count: 140_000)))
        let replies = (0..<7).map { _ in CapturedReply() }
        for reply in replies.dropLast() { held.front.handle(held.signed(large, service: "events"), reply) }
        held.front.handle(held.signed(large, service: "events", as: "b"), replies[6])
        held.shard.run()
        #expect(side.jobs.count == 3)
        replies[5].onCancel.take()?()
        #expect(finish(side, in: held) == 6)
        #expect(replies.map { $0.response?.status } == [200, 200, 200, 200, 200, nil, 200] && isAtRest(held))
    }

    @Test func anUploadIsParsedOnlyAfterItsAdmission() {
        let side = HeldWork()
        let held = APIScene { $0.codeInspector = CodeInspector(side: side, digest: WeakDigest()) { _ in nil } }
        held.router.ledger.apply([held.accounts[0]: [.callsUnderWay: 1]])
        var upload = held.plain("", #"{"ZipFile":"\#(String(repeating: "A", count: 270_000))"}"#)
        upload.method = "PUT"
        upload.target = "/2015-03-31/functions/f/code"
        upload.headers.removeAll { $0.name == "x-amz-target" }
        let signed = held.signed(upload, service: "lambda")
        let usage = held.router.ledger[held.accounts[0]]
        #expect(usage.beginCall(bytes: 0) == nil)
        let replies = (0..<4).map { _ in CapturedReply() }
        for reply in replies { held.front.handle(signed, reply) }
        held.shard.run()
        #expect(side.jobs.count == 2)
        // Each one is hashed, and none is parsed.
        #expect(finish(side, in: held) == 4 && replies.allSatisfy { $0.response?.status == 429 })
        usage.endCall()
        let admitted = CapturedReply()
        held.front.handle(signed, admitted)
        held.shard.run()
        #expect(finish(side, in: held) >= 2 && admitted.response?.status == 404)
        #expect(usage.callCount == 2 && isAtRest(held))
    }

    /// Runs the work of other threads until there is none, and counts it.
    private func finish(_ side: HeldWork, in scene: APIScene) -> Int {
        var count = 0
        while let job = side.jobs.popLast() {
            job()
            scene.shard.run()
            count += 1
        }
        return count
    }
}
