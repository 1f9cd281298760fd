import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO

@testable import Arrivals
@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// A router whose configuration has every service of account a at one endpoint. A script answers the requests.
final class ServiceScene {
    /// Marks requests instead of signing them.
    final class Signer: ServiceSigner {
        var hasKey = true
        var renewsKey = false
        var secrets: [String] { ["s3cret/key", "t0ken"] }

        func sign(_ request: inout HTTPClientRequest, service: String, region: String, at time: Timestamp) {
            request.headers.append(HTTPField("authorization", "\(service)/\(region)"))
        }
    }

    let scene = RouterScene()
    let signer = Signer()
    let client: ScriptedHTTPClient
    var requests: [HTTPClientRequest] { client.sent.map(\.request) }

    static let ok = ScriptedHTTPClient.Reply.response(HTTPResponse(status: 200))

    init(script: @escaping (HTTPClientRequest) -> ScriptedHTTPClient.Reply = { _ in ok }) {
        client = ScriptedHTTPClient(clock: scene.shard, script: script)
        scene.use { [client] in $0.clients = TargetClients(client) }
        use(ServiceDirectory.names)
        scene.createQueue("dead")
    }

    /// Uses one endpoint for these services.
    func use(_ services: [String], regions: Set<String> = [], users: Set<AccountID> = [RouterScene.a]) {
        scene.parts.outbound.services = ServiceDirectory([
            ServiceEndpoint(
                account: RouterScene.a,
                services: Set(services),
                regions: regions,
                url: "https://{service}.{region}.example.com/",
                users: users,
                signer: signer
            )
        ])
    }

    static func arn(_ service: String, _ resource: String) -> String {
        "arn:aws:\(service):us-east-1:\(RouterScene.a):\(resource)"
    }

    /// Puts a rule for events of the source `shop`.
    func putRule(_ arn: String, _ members: JSONObject = [:]) {
        var definition: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(Self.arn("sqs", "dead"))])]
        definition.members += members.members
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn, definition)])
    }

    /// Puts events of the source `shop` in one call, so that they are attempted together.
    func put(_ details: [String]) {
        let entries = details.map { detail in
            PutEventsEntry(source: "shop", detailType: "T", detail: Array(detail.utf8), bus: nil)
        }
        let putter = EventPutter(
            account: RouterScene.a,
            arn: "arn:aws:iam::\(RouterScene.a):root",
            region: "us-east-1",
            now: scene.shard.now
        )
        scene.router.putEvents(entries, by: putter) { _ in }
        scene.shard.run()
    }

    /// The operation of AWS JSON that a request calls; empty for other protocols.
    static func operation(_ request: HTTPClientRequest) -> String {
        request.headers.first { $0.name == "x-amz-target" }?.value.split(separator: ".").last.map(String.init) ?? ""
    }

    static func answer(_ status: Int, _ body: String) -> ScriptedHTTPClient.Reply {
        .response(HTTPResponse(status: status, body: Array(body.utf8)))
    }

    func check(_ arn: String, _ definition: JSONObject = [:], of account: AccountID = RouterScene.a) -> String? {
        guard let parsed = ARN(arn) else { return "no ARN" }
        do throws(TargetFault) {
            try scene.router.checkTarget(id: "t", arn: parsed, definition: definition, on: scene.bus(of: account))
            return nil
        } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): return text
            }
        }
    }

    /// The dead letters: code and text.
    func deadLetters() -> [[String]] {
        scene.drain("dead").map { [$0.attribute("ERROR_CODE") ?? "", $0.attribute("ERROR_MESSAGE") ?? ""] }
    }
}
