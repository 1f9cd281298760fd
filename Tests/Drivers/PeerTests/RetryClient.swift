import AWSWire
import Assembly
import EventModel
import MemoryNode
import Router
import SansIO
import SigV4
import Simulation
import Testing

/// Sends signed calls to a cell, with the unsigned headers of retries. In requests and responses, `'` stands for `"`.
struct RetryClient {
    final class Reply: HTTPReply {
        var onCancel: (() -> Void)?
        var onClientEnd: (() -> Void)?
        private(set) var body: String?

        func send(_ response: HTTPResponse) {
            body = String(decoding: response.body, as: UTF8.self).replacing("\"", with: "'")
        }
    }

    struct Call {
        let service: String
        let operation: String
        var fields: String

        static func entry(_ number: Int, bus: String = "default", source: String = "s") -> String {
            #"{'Source':'\#(source)','DetailType':'t','Detail':'{\'n\':\'\#(number)\'}','EventBusName':'\#(bus)'}"#
        }

        static func put(_ entries: String..., operation: String = "PutEvents") -> Call {
            Call(service: "events", operation: operation, fields: "'Entries':[\(entries.joined(separator: ","))]")
        }

        static func message(_ number: Int) -> String { #"'MessageBody':'{\'detail\':{\'n\':\'\#(number)\'}}'"# }

        static func send(_ number: Int, to queue: String = "q") -> Call {
            Call(service: "sqs", operation: "SendMessage", fields: "'QueueUrl':'\(queue)',\(message(number))")
        }

        static func batch(_ messages: String...) -> Call {
            let entries = messages.enumerated().map { "{'Id':'m\($0)',\($1)}" }.joined(separator: ",")
            return Call(service: "sqs", operation: "SendMessageBatch", fields: "'QueueUrl':'q','Entries':[\(entries)]")
        }
    }

    let scene: PeerScene
    var cell: Int
    var caller: Caller

    init(_ account: AccountID, at cell: Int, in scene: PeerScene) {
        (self.scene, self.cell, caller) = (scene, cell, .root(of: account))
    }

    static func sdk(_ attempt: Int, id: String = "call") -> [HTTPField] {
        let number = attempt == 1 ? "attempt=1" : "ttl=20300101T000000Z; attempt=\(attempt); max=5"
        return [HTTPField("amz-sdk-invocation-id", id), HTTPField("amz-sdk-request", number)]
    }

    static func key(_ text: String) -> [HTTPField] { [HTTPField("idempotency-key", text)] }

    func begin(_ call: Call, _ headers: [HTTPField]) -> Reply {
        let target = (call.service == "sqs" ? "AmazonSQS." : "AWSEvents.") + call.operation
        var request = HTTPRequest(
            method: "POST",
            target: "/",
            headers: [
                HTTPField("host", "localhost"), HTTPField("x-amz-target", target),
                HTTPField("content-type", "application/x-amz-json-1.1"),
            ],
            body: Array("{\(call.fields)}".replacing("'", with: "\"").utf8),
            connection: HTTPConnectionInfo(remoteAddress: "127.0.0.1", isSecure: false, majorVersion: 1)
        )
        let (parts, key, reply) = (scene.cell(cell).parts, "AKIAAAAAAAAAAAAAAAAA", Reply())
        parts.front.keys[key] = AccessKeys.Key(credential: SigV4Credential(secret: "example"), caller: caller)
        var signer = SigV4Signer(accessKeyID: key, secret: "example", region: "us-east-1", service: call.service)
        signer.sign(&request, at: parts.router.now, digest: WeakDigest())
        request.headers += headers
        parts.front.handle(request, reply)
        return reply
    }

    func wait(for reply: Reply) throws -> String {
        for _ in 0..<2_000 where reply.body == nil { scene.run(.milliseconds(5)) }
        return try #require(reply.body)
    }

    @discardableResult
    func send(_ call: Call, _ headers: [HTTPField]) throws -> String { try wait(for: begin(call, headers)) }

    /// Calls an operation that must succeed.
    func call(_ service: String, _ operation: String, _ fields: String) throws {
        let response = try send(Call(service: service, operation: operation, fields: fields), [])
        try #require(!response.contains("__type"), "\(operation): \(response)")
    }
}
