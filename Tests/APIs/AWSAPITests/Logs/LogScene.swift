import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

/// The log group `g` in a ``DenyScene``.
struct LogScene {
    let base: DenyScene

    init(_ base: DenyScene = DenyScene()) {
        self.base = base
        call("CreateLogGroup")
    }

    var now: Int64 { base.api.shard.now.milliseconds }
    var arn: String { base.arn("logs", "log-group:g") }

    func wait(_ seconds: Int) { base.api.shard.advance(by: .seconds(seconds)) }

    /// Later fields replace the group and the stream `s`.
    @discardableResult
    func call(_ operation: String, _ fields: String = "'x':0") -> JSONObject {
        base.root("logs:\(operation)", "'logGroupName':'g','logStreamName':'s',\(fields)")
    }

    func error(_ operation: String, _ fields: String = "'x':0") -> String {
        base.error("logs:\(operation)", "'logGroupName':'g','logStreamName':'s',\(fields)")
    }

    static func events(_ events: [(time: Int64, message: String)]) -> String {
        "'logEvents':[\(events.map { "{'timestamp':\($0.time),'message':'\($0.message)'}" }.joined(separator: ","))]"
    }

    func put(_ messages: String..., to stream: String = "s") {
        call("PutLogEvents", "'logStreamName':'\(stream)',\(Self.events(messages.map { (now, $0) }))")
    }

    static func values(_ field: String, in output: JSONObject, of list: String = "events") -> [String] {
        (output[list]?.array ?? []).compactMap { $0.object?[field]?.string }
    }

    /// The messages of all pages.
    func messages(_ fields: String = "'x':0") -> [String] {
        var page = call("FilterLogEvents", fields)
        var found = Self.values("message", in: page)
        while let token = page["nextToken"]?.string {
            page = call("FilterLogEvents", "\(fields),'nextToken':'\(token)'")
            found += Self.values("message", in: page)
        }
        return found
    }

    /// The messages as JSON, after the buffers are written.
    func records() -> [JSONObject] {
        wait(1)
        return messages().compactMap { (try? JSONValue(parsing: $0))?.object }
    }

    static func policy(_ effect: String, _ principal: String, on resource: String) -> String {
        let statement =
            "'Sid':'s','Effect':'\(effect)','Principal':\(principal),'Action':'logs:*','Resource':'\(resource)'"
        return PipeScene.quoted("{'Version':'2012-10-17','Statement':[{\(statement)}]}")
    }

    func putPolicy(_ effect: String, _ service: String, on resource: String) {
        let document = Self.policy(effect, "{'Service':'\(service).amazonaws.com'}", on: resource)
        call("PutResourcePolicy", "'policyName':'\(effect)','policyDocument':\(document)")
    }
}
