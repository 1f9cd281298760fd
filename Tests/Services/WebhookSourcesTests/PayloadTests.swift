import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import TestSupport
import Testing

@testable import Arrivals
@testable import Router
@testable import RouterTestSupport
@testable import WebhookSources
@testable import Webhooks

@Suite struct PayloadTests {
    private static func record(_ store: String, _ name: String, _ object: String, address: String = "") -> String {
        "{'eventSource':'\(store):s3','eventName':'\(name)','eventTime':'2020-01-02T03:04:05.678901Z',"
            + "'userIdentity':{'principalId':'ann'},'requestParameters':{'sourceIPAddress':'\(address)'},"
            + "'responseElements':{'x-amz-request-id':'R'},'s3':{'bucket':{'name':'b'},'object':{\(object),'sequencer':'0A'}}}"
    }

    private static let notifications: [(String, String?)] = [
        (
            record("minio", "s3:ObjectCreated:Put", "'key':'u%2Fa+b%2B%C3%BC','eTag':'e'", address: "[::1]"),
            "'time':'2020-01-02T03:04:05Z','region':'us-east-1','resources':['arn:aws:s3:::b'],'detail':{'version':'0',"
                + "'bucket':{'name':'b'},'object':{'key':'u/a b+ü','size':0,'etag':'e','sequencer':'0A'},"
                + "'request-id':'R','requester':'ann','source-ip-address':'::1','reason':'PutObject'}}"
        ),
        (
            record("ceph", "ObjectCreated:Post", "'key':'a+%41','size':'5','eTag':'e','versionId':''"),
            "{'key':'a+%41','size':5,'etag':'e','sequencer':'0A'},'request-id':'R','requester':'ann','reason':'POST Object'}"
        ),
        (
            record("aws", "LifecycleExpiration:Delete", "'key':'k','size':5,'eTag':'e'", address: "192.0.2.1"),
            "{'key':'k','sequencer':'0A'},'request-id':'R','requester':'s3.amazonaws.com','reason':'Lifecycle Expiration',"
                + "'deletion-type':'Permanently Deleted'}"
        ),
        (record("minio", "s3:ObjectCreated:PutTagging", "'key':'k'"), "'Object Tags Added'"),
        (record("minio", "s3:ObjectRemoved:Delete", "'key':'k'").replacing("x-amz-request-id", with: "error"), nil),
        (record("minio", "s3:ObjectCreated:PutRetention", "'key':'k'"), nil),
        (record("ceph", "ObjectCreated:Post", "'key':'k','eTag':''"), nil),
    ]

    @Test func theSequencersOfCephGrowWithTime() throws {
        let source = try SourceScene("s3", "")
        // Seconds and nanoseconds: (0x5F0000FF, 0xFF), (0x5F0000FF, 0x100) and (0x5F000100, 0).
        for (store, given) in [
            ("ceph", "FF00005FFF000000"), ("ceph", "FF00005F00010000"), ("ceph", "0001005F00000000"),
            ("minio", "FF00005F00010001"),
        ] {
            let record = Self.record(store, "ObjectCreated:Put", "'key':'k'").replacing("'0A'", with: "'\(given)'")
            #expect(source.post("{'Records':[\(record)]}").status == 200)
        }
        let found = source.events().map { $0.split(separator: "'sequencer':'")[1].prefix(16) }
        #expect(found == ["5F0000FF000000FF", "5F0000FF00000100", "5F00010000000000", "FF00005F00010001"])
    }

    @Test(arguments: notifications) func aRecordBecomesTheEventOfS3(record: String, expected: String?) throws {
        let source = try SourceScene("s3", "")
        #expect(
            source.post("{'Records':[\(record),\(record)]}").text.contains(expected == nil ? "ignored" : "accepted")
        )
        let events = source.events()
        #expect(events.count == (expected == nil ? 0 : 1))
        if let expected { #expect(events.joined().contains(expected)) }
    }

    @Test func formsArraysAndTheLargestBodyBecomeDetails() throws {
        let source = try SourceScene("bearer", "'DetailTypeFrom':'$.a.b'")
        for (body, text) in [("payload=%7B'a':{'b':'x+y'}}", "'detail-type':'x y'"), (" [1]", "'detail':{'data':[1]}")]
        {
            #expect(source.post(body).status == 200)
            #expect(source.events().joined().contains(text))
        }
        for body in ["", "1", "[1],'x':2", "{},'source':'aws.s3'", "a=b"] { #expect(source.post(body).status == 400) }
        let largest = source.begin(
            SourceScene.bytes("{'a':'") + repeatElement(0x61, count: 1 << 20 - 8) + SourceScene.bytes("'}")
        )
        source.scene.shard.advance(by: .seconds(1))
        #expect(largest.status == 200)
    }

    @Test func anEnvelopeCannotSmuggleAnotherSource() throws {
        let source = try SourceScene("aws", "'Sources':['aws.ec2']")
        let fields = "'source':'aws.ec2','detail-type':'t','detail':{}"
        #expect(source.post(#"{\#(fields),'sourc\u0065':'aws.iam'}"#).status == 403)
        #expect(source.post(#"{\#(fields),'region':'x\',\'source\':\'aws.iam'}"#).status == 400)
        #expect(source.post(#"{'source':'aws.iam',\#(fields),'id':'\',\'source\':\'aws.iam'}"#).status == 200)
        #expect(source.events().map { $0.contains("aws.iam") } == [false])
    }

    private static func mutated(_ bytes: [UInt8], _ random: inout SeededGenerator) -> [UInt8] {
        var bytes = bytes
        for _ in 0..<Int.random(in: 1...3, using: &random) {
            let start = Int.random(in: 0...bytes.count, using: &random)
            let end = min(bytes.count, start + .random(in: 0...4, using: &random))
            let pieces = [
                "", "\"", "\\", "{", "[", "}", ",", ":", "%", "=", " ", "/", "-", "\\ud800", "99999999999999999999",
            ]
            let choices =
                pieces.map { Array($0.utf8) } + [
                    [.random(in: 0...255, using: &random)], Array(bytes[start...].prefix(30)),
                ]
            bytes.replaceSubrange(start..<end, with: choices.randomElement(using: &random) ?? [])
        }
        return bytes
    }

    private static let seeds: [(String, String, String)] = [
        ("s3", "", "{'Records':[\(notifications[0].0)]}"),
        ("bearer", "'DetailTypeFrom':'$.a.b'", "payload={'x':[1,{}],'a':{'b':'%41 and some text'}}"),
        (
            "aws", "'Sources':['aws.ec2']",
            "{'source':'aws.ec2','detail-type':'type','time':'2020-01-02T03:04:05Z','region':'eu-west-1',"
                + "'id':'0b1c2d3e-0000-4000-8000-123456789abc','resources':['r'],'detail':{'a':[1]}}"
        ),
    ]

    @Test(arguments: seeds) func fuzzedBodiesAreRefusedOrMakeValidEvents(kind: String, settings: String, body: String)
        throws
    {
        let source = try SourceScene(kind, settings)
        var (random, statuses) = (SeededGenerator(seed: 47), Set<Int>())
        for _ in 0..<TestScale.count(1_000, long: 30_000) {
            let reply = source.begin(Self.mutated(SourceScene.bytes(body), &random))
            source.scene.shard.advance(by: .milliseconds(10))
            statuses.insert(reply.status)
        }
        #expect(statuses.subtracting([403]) == [200, 400])
        let sources = source.scene.bodies("q").map { EnvelopeFacts(Array($0.utf8))?.kind.source }
        #expect(Set(sources) == [["s3": "aws.s3", "aws": "aws.ec2"][kind] ?? "s"])
    }

    @Test func fuzzedHeadersSettingsAndRowsAreHarmless() throws {
        let sources = try [("stripe", ""), ("standard", ""), ("github", ""), ("basic", "'User':'u'")].map {
            try SourceScene($0, $1)
        }
        let wrong = SourceScene.hmac("another body")
        let headers = [
            ("stripe-signature", "t=1,v1=\(Hexadecimal.text(wrong))"),
            ("webhook-signature", "v1,\(Base64.encode(wrong))"),
            ("x-hub-signature-256", "sha256=\(Hexadecimal.text(wrong))"), ("authorization", "Basic dTpw"),
        ]
        let key = ResourceKey(WebhookSource.kind, region: "r", account: RouterScene.a, name: "s")
        var random = SeededGenerator(seed: 48)
        func text(_ seed: String) -> String { String(decoding: Self.mutated(Array(seed.utf8), &random), as: UTF8.self) }
        for _ in 0..<TestScale.count(500, long: 30_000) {
            for (source, (name, value)) in zip(sources, headers) {
                #expect(
                    source.post("{}", [name: text(value), "svix-id": "1", "svix-timestamp": text("1")]).status == 401
                )
            }
            _ = SourcePath(text(key.sourcePath.description))
            _ = StandardWebhooks(secrets: text("whsec_" + Base64.encode(wrong)))
            let settings: JSONObject = [
                "Header": "h", "SignedText": .string(text("a{id}.{body}")), "IdFrom": .string(text("$.a.b")),
            ]
            _ = try? SourceDefinition(.hmac, name: "s", settings: settings)
            let row = Self.mutated(ReceiptBlock(key, time: .zero, receipts: [1, .max]).encoded, &random)
            if let block = ReceiptBlock(decoding: row) { #expect(block.encoded == row) }
        }
    }
}
