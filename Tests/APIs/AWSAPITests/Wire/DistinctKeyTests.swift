import EventModel
import HTTPTargets
import SansIO
import Testing
import Webhooks

@testable import EventsAPI

/// Ids that are not valid Unicode stay different.
@Suite struct DistinctKeyTests {
    private let scene: APIScene = APIScene()
    private static let keys: [[UInt8]] = [Array("Müller".utf8), [0x4D, 0xFC, 0x6C, 0x6C, 0x65, 0x72]]

    @Test func cloudEventIDsInLatin1() throws {
        var request: HTTPRequest = scene.plain("", "{}")
        request.target = "/cloudevents/default"
        request.headers = [
            HTTPField("ce-specversion", "1.0"), HTTPField("ce-id", "M%FCller"), HTTPField("ce-source", "s"),
            HTTPField("ce-type", "t"),
        ]
        #expect(try CloudEventCall(request).events.first?["id"] == "Müller")
    }

    @Test func idempotencyKeysInLatin1AndUTF8() {
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        func send(_ key: [UInt8]) -> String {
            var request: HTTPRequest = scene.plain("AmazonSQS.SendMessage", #"{"QueueUrl":"q","MessageBody":"m"}"#)
            request = scene.signed(request, service: "sqs")
            request.headers.append(HTTPField("idempotency-key", bytes: key.span))
            return scene.call(request).text
        }
        let texts: [String] = (Self.keys + Self.keys).map(send)
        #expect(texts.allSatisfy { $0.contains("MessageId") })
        #expect(texts[0] != texts[1] && texts[0] == texts[2] && texts[1] == texts[3])
    }

    @Test(arguments: ["webhook-id", "svix-id"]) func deliveryIDsInLatin1AndUTF8(name: String) throws {
        let definition: SourceDefinition = try SourceDefinition(.standard, name: "n", settings: [:])
        let path: SourcePath = SourcePath(account: scene.accounts[0], region: scene.region, name: "n")
        for key in Self.keys {
            var request: HTTPRequest = scene.plain("", #"{"type":"t"}"#)
            request.headers.append(HTTPField(name, bytes: key.span))
            #expect(try definition.events(of: request, at: path).first?.deliveryID == key)
        }
    }

    @Test(arguments: [SourceDefinition.Kind.stripe, .aws])
    func deliveryIDsWithUnpairedSurrogates(kind: SourceDefinition.Kind) throws {
        let settings: JSONObject = kind == .aws ? ["Sources": .array(["aws.s3"])] : [:]
        let definition: SourceDefinition = try SourceDefinition(kind, name: "n", settings: settings)
        let path: SourcePath = SourcePath(account: scene.accounts[0], region: scene.region, name: "n")
        func id(_ text: String) throws -> [UInt8]? {
            let body: String = #"{"id":"\#(text)","source":"aws.s3","detail-type":"t","detail":{}}"#
            return try definition.events(of: scene.plain("", body), at: path).first?.deliveryID
        }
        #expect(try id(#"M\udcfcller"#) != id(#"M\udcf6ller"#))
        #expect(try id(#"M\u00fcller"#) == Self.keys[0])
    }
}
