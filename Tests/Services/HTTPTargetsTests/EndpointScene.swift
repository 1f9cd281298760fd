import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import ServiceKit

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// A router with an API destination, a rule that sends to it, and a dead-letter queue. A script answers the requests.
final class EndpointScene {
    /// Makes sealed texts that a test can recognise.
    final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { "sealed:\(owner):" + Hexadecimal.text(secret.utf8) }

        func open(_ sealed: String, of owner: String) -> String? {
            let prefix = "sealed:\(owner):"
            guard sealed.hasPrefix(prefix) else { return nil }
            return Hexadecimal.bytes(String(sealed.dropFirst(prefix.count))).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    let scene: RouterScene
    let client: ScriptedHTTPClient
    var endpoints: Endpoints { scene.parts.outbound.endpoints }
    var requests: [HTTPClientRequest] { client.sent.map(\.request) }

    static let basic = #"{"BasicAuthParameters":{"Username":"ann","Password":"s3cret word"}}"#
    static let connection = ResourceKey(.connection, region: "us-east-1", account: RouterScene.a, name: "c")
    static let destination = ResourceKey(.apiDestination, region: "us-east-1", account: RouterScene.a, name: "d")

    init(
        settings: RouterSettings = RouterSettings(),
        history: MemoryHistory? = nil,
        script: @escaping (HTTPClientRequest) -> ScriptedHTTPClient.Reply
    ) {
        scene = RouterScene(settings: settings)
        client = ScriptedHTTPClient(clock: scene.shard, script: script)
        scene.use { [client] in ($0.clients, $0.history) = (TargetClients(client), history) }
        scene.router.sealer = Sealer()
        scene.createQueue("dead")
    }

    /// Creates the connection and the destination.
    func connect(
        _ parameters: String = EndpointScene.basic,
        _ authorization: Connection.Authorization = .basic,
        url: String = "https://hooks.example.com/in",
        method: String = "POST",
        rate: Int? = nil
    ) {
        var change = Endpoints.ConnectionChange()
        change.authorization = authorization
        change.parameters = Self.json(parameters)
        endpoints.createConnection(Self.connection, change) { _ in }
        scene.shard.run()
        var destination = Endpoints.DestinationChange()
        destination.connection = endpoints.connection(Self.connection)?.arn(Self.connection)
        destination.endpoint = url
        destination.method = method
        destination.rate = rate
        endpoints.createDestination(Self.destination, destination) { _ in }
        scene.shard.run()
    }

    /// Puts a rule for events of the source `shop`.
    func putRule(retries: Int = 185, _ members: String = "{}") {
        let arn = endpoints.destination(Self.destination)?.arn(Self.destination) ?? ""
        var definition: JSONObject = [
            "RoleArn": .string("arn:aws:iam::\(RouterScene.a):role/hooks"),
            "DeadLetterConfig": .object(["Arn": .string("arn:aws:sqs:us-east-1:\(RouterScene.a):dead")]),
            "RetryPolicy": .object(["MaximumRetryAttempts": .integer(retries)]),
        ]
        definition.members += Self.json(members).members
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn, definition)])
    }

    static func json(_ text: String) -> JSONObject {
        guard let object = (try? JSONValue(parsing: text))?.object else { preconditionFailure("\(text) is no object") }
        return object
    }

    /// The dead letters: code and text.
    func deadLetters() -> [(code: String?, message: String, isExhausted: Bool)] {
        scene.drain("dead").map { letter in
            let isExhausted = letter.attribute("EXHAUSTED_RETRY_CONDITION") != nil
            return (letter.attribute("ERROR_CODE"), letter.attribute("ERROR_MESSAGE") ?? "", isExhausted)
        }
    }
}
