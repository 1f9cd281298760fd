import Authorization
import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import AWSWire

/// A ``DenyScene`` with a retained bus, which is called with signed requests in CBOR. JSON is written with single quotes.
final class RetainedAPIScene {
    struct Answer {
        var status: Int
        var body: JSONObject
        var bytes: [UInt8]

        /// The status, the code and the message; empty on success.
        var error: String {
            status == 200 ? "" : "\(status) \(body["__type"]?.string ?? ""): \(body["Message"]?.string ?? "")"
        }

        /// A field of each element of a list.
        func column(_ list: String, _ field: String) -> [String?] {
            body[list]?.array?.map { $0.object?[field]?.string } ?? []
        }
    }

    let scene: DenyScene
    private(set) var bus = ""
    /// The path of the client's endpoint.
    var endpointPath = ""

    init(_ scene: DenyScene = DenyScene()) {
        self.scene = scene
        bus = call("CreateEventBus", "'Name':'log'").body["EventBusArn"]?.string ?? ""
    }

    /// Calls as the root (`a`) or as alice (`b`).
    @discardableResult
    func call(_ name: String, _ fields: String, as caller: Character = "a", headers: [HTTPField] = []) -> Answer {
        var writer = CBORWriter()
        writer.append(DenyScene.object(fields))
        var request = scene.api.plain("", "")
        request.target = "\(endpointPath)/service/AWSEventsV2/operation/\(name)"
        request.body = writer.bytes
        request.headers =
            headers + [
                HTTPField("host", "127.0.0.1:8010"), HTTPField("content-type", "application/cbor"),
                HTTPField("smithy-protocol", "rpc-v2-cbor"),
            ]
        let reply = CapturedReply()
        scene.api.front.handle(scene.api.signed(request, service: "events", as: caller), reply)
        scene.api.shard.run()
        scene.api.shard.advance(by: .milliseconds(50))
        let bytes = reply.response?.body ?? []
        let body = (try? CBORReader.value(bytes, work: WorkBudget()))?.object ?? [:]
        return Answer(status: reply.response?.status ?? 0, body: body, bytes: bytes)
    }

    /// The same for an operation on the bus.
    @discardableResult
    func onBus(_ name: String, _ fields: String = "", as caller: Character = "a", headers: [HTTPField] = []) -> Answer {
        let field = name.contains(/Polic|Tag|Untag/) ? "ResourceArn" : "EventBusArn"
        return call(name, "'\(field)':'\(bus)'" + (fields.isEmpty ? "" : ",\(fields)"), as: caller, headers: headers)
    }

    /// Creates a subscriber that fills the queue `dead`.
    @discardableResult
    func subscribe(_ name: String, _ fields: String = "", role: String? = nil, as caller: Character = "a") -> Answer {
        let target =
            "'InvokeConfiguration':{'TargetArn':'\(scene.arn("sqs", "dead"))','RoleArn':'\(role ?? scene.role)'}"
        return onBus(
            "CreateSubscriber",
            "'Name':'\(name)',\(target)" + (fields.isEmpty ? "" : ",\(fields)"),
            as: caller
        )
    }

    func putPolicy(_ statement: String, _ fields: String = "") -> Answer {
        onBus(
            "PutResourcePolicy",
            "'PolicyDocument':\(PlacementScene.quoted("{\(statement)}"))" + (fields.isEmpty ? "" : ",\(fields)")
        )
    }

    /// The messages that have reached the queue since the last time.
    func received() -> String {
        scene.api.shard.advance(by: .seconds(1))
        return scene.receive("dead")
    }

    static func raw(_ text: String, _ type: String = "application/json", _ fields: String = "") -> String {
        "{'Data':'\(Base64.encode(Array(text.utf8)))','SystemMetadata':{'ContentType':'\(type)'}\(fields)}"
    }

    static func filter(_ patterns: (scope: String, text: String)...) -> String {
        let filters = patterns.map { "{'Scope':'\($0.scope)','Pattern':'\($0.text.replacing("'", with: #"\'"#))'}" }
        return "'FilterConfiguration':{'Filters':[\(filters.joined(separator: ","))]}"
    }
}
