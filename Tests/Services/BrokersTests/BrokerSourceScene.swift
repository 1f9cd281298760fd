import AWSWire
import Assembly
import Authorization
import Brokers
import Encryption
import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import ServiceHosting
import ServiceKit
import Testing

@testable import Router
@testable import RouterTestSupport

/// A node whose source `s` subscribes to `shop/#`. The bus `b` sends all events to the queue `q`, and `dead` is a further queue.
/// JSON is written with single quotes.
final class BrokerSourceScene {
    private final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { String(secret.reversed()) }
        func open(_ sealed: String, of owner: String) -> String? { String(sealed.reversed()) }
    }

    static let url = "'Url':'mqtts://broker.example.com'"
    static let sourceARN = "arn:aws:events:us-east-1:\(RouterScene.a):mqtt-source/s"
    let scene: RouterScene
    let broker: MemoryBroker

    init(
        _ version: String = "5",
        keepsLetters: Bool = true,
        payloadLimit: Int = 1 << 20,
        prepare: (MemoryBroker) -> Void = { _ in }
    ) throws {
        var limits = RouterSettings()
        limits.quotas.putEventsBytes = payloadLimit
        scene = RouterScene(settings: limits) { $0.router.sealer = Sealer() }
        broker = MemoryBroker(clock: scene.shard)
        prepare(broker)
        scene.use { [broker] in $0.brokers = broker }
        scene.createQueue("q")
        scene.createQueue("dead")
        createBus()
        let settings = "'Settings':{'Topics':['shop/#']\(keepsLetters ? ",'DeadLetterQueue':'dead'" : "")}"
        try create("'Name':'s','EventBusName':'b','ClientId':'c','Protocol':'\(version)',\(settings)")
    }

    func createBus() {
        scene.createBus(scene.bus("b"))
        let queue = "arn:aws:sqs:us-east-1:\(RouterScene.a):q"
        scene.putRule("r", pattern: #"{"version":["0"]}"#, on: scene.bus("b"), targets: [(queue, [:])])
    }

    func wait(_ seconds: Int = 2) { scene.shard.advance(by: .seconds(seconds)) }

    func crash() {
        scene.shard.crash()
        broker.forgetClients()
        scene.restart()
        wait()
    }

    @discardableResult
    func call(_ operation: String, _ fields: String, service: String = "sources") throws -> JSONObject {
        let input = try #require(try JSONValue(parsing: "{\(fields)}".replacing("'", with: "\"")).object)
        let call = APICall(
            caller: .root(of: RouterScene.a),
            region: "us-east-1",
            requestID: "",
            now: scene.shard.now,
            input: input,
            endpoint: "",
            work: WorkBudget()
        )
        var result = APIResult.failure(.validation("no response"))
        scene.parts.front.services[service]?.model.operations[operation]?.run(call) { result = $0 }
        scene.shard.advance(by: .milliseconds(50))
        return try result.get() ?? [:]
    }

    func create(_ fields: String) throws { try call("CreateSource", "'Kind':'mqtt',\(Self.url),\(fields)") }

    /// The message of the error; empty on success.
    func error(_ operation: String, _ fields: String) -> String {
        do { try call(operation, fields) } catch { return (error as? AWSError)?.message ?? "\(error)" }
        return ""
    }

    /// A field of DescribeSource, as JSON.
    subscript(field: String) -> String { (try? call("DescribeSource", "'Name':'s'"))?[field]?.text ?? "" }

    /// A policy with a Deny for the source, as a string in JSON.
    static func denial(of action: String, on resource: String) -> String {
        let condition = "'Condition':{'ArnEquals':{'aws:SourceArn':'\(sourceARN)'}}"
        let fields = "'Effect':'Deny','Principal':'*','Action':'\(action)','Resource':'\(resource)',\(condition)"
        return "'" + "{'Statement':[{\(fields)}]}".replacing("'", with: #"\'"#) + "'"
    }

    func denyOnBus() throws {
        let policy = Self.denial(of: "events:PutEvents", on: scene.bus("b").arn)
        try call("PutPermission", "'EventBusName':'b','Policy':\(policy)", service: "events")
    }

    func createKey() throws -> String {
        scene.router.encryption.unlock(storeKey: Array(repeating: 7, count: 32))
        scene.router.encryption.enable { _ in }
        wait(5)
        return try #require(try call("CreateKey", "", service: "kms")["KeyMetadata"]?.object?["Arn"]?.string)
    }

    func publish(_ numbers: Range<Int>) {
        for number in numbers { broker.publish("shop/1", "\(number)") }
    }

    /// The details of the new events in the queue.
    func details() -> [JSONObject] {
        wait()
        return scene.bodies("q").compactMap { (try? JSONValue(parsing: $0))?.object?["detail"]?.object }
    }

    func numbers() -> [Int] { details().compactMap { $0["payload"]?.integer } }
}
