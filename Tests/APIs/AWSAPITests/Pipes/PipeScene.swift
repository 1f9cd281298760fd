import EventModel
import MemoryPorts
import SansIO
import Testing

/// A ``DenyScene`` with a source queue and a target queue for the pipe `x`.
struct PipeScene {
    let base = DenyScene()
    let source: String
    let target: String

    init(isFIFO: Bool = false) {
        (source, target) = isFIFO ? ("in.fifo", "out.fifo") : ("in", "out")
        for name in [source, target] {
            base.root("sqs:CreateQueue", "'QueueName':'\(name)'" + (isFIFO ? ",'Attributes':{'FifoQueue':'true'}" : ""))
        }
    }

    var function: String { base.arn("lambda", "function:f") }

    /// A text as a JSON string. Both have single quotes.
    static func quoted(_ text: String) -> String { "'\(text.replacing("'", with: #"\'"#))'" }

    static func template(_ text: String, _ more: String = "") -> String {
        "'TargetParameters':{'InputTemplate':\(quoted(text))\(more.isEmpty ? "" : ",")\(more)}"
    }

    /// Later fields replace the defaults. Returns the error's message.
    func tryCreating(_ fields: String) -> String {
        let route = "'Source':'\(base.arn("sqs", source))','Target':'\(base.arn("sqs", target))'"
        defer { wait(0) }
        return base.error("pipes:CreatePipe", "'Name':'x','RoleArn':'\(base.role)',\(route),\(fields)")
    }

    func create(_ fields: String = "'Name':'x'") { #expect(tryCreating(fields) == "") }

    @discardableResult
    func call(_ operation: String, _ fields: String = "'Name':'x'") -> JSONObject {
        defer { wait(0) }
        return base.root("pipes:\(operation)", "'Name':'x','RoleArn':'\(base.role)',\(fields)")
    }

    func described(_ field: String) -> String {
        call("DescribePipe")[field].map { $0.string ?? $0.text.replacing("\"", with: "'") } ?? ""
    }

    func wait(_ seconds: Int) { base.api.shard.advance(by: .seconds(seconds) + .milliseconds(50)) }

    func send(_ bodies: String..., group: String? = nil) {
        let entries = bodies.enumerated().map { index, body in
            let order = group.map { ",'MessageGroupId':'\($0)','MessageDeduplicationId':'\($0)\(index)'" } ?? ""
            return "{'Id':'\(index)','MessageBody':\(Self.quoted(body))\(order)}"
        }
        base.root("sqs:SendMessageBatch", "'QueueUrl':'\(source)','Entries':[\(entries.joined(separator: ","))]")
        wait(1)
    }

    /// The new messages of the target queue.
    func arrived() -> [String] {
        let output = base.root(
            "sqs:ReceiveMessage",
            "'QueueUrl':'\(target)','MaxNumberOfMessages':10,'VisibilityTimeout':9000"
        )
        return (output["Messages"]?.array ?? []).compactMap { $0.object?["Body"]?.string?.replacing("\"", with: "'") }
    }

    /// The visible and the hidden messages of the source.
    var left: [Int] {
        let found = base.root("sqs:GetQueueAttributes", "'QueueUrl':'\(source)','AttributeNames':['All']")["Attributes"]
        return ["", "NotVisible"].compactMap {
            found?.object?["ApproximateNumberOfMessages" + $0]?.string.flatMap { Int($0) }
        }
    }

    /// Acts as the worker for one invocation, and returns its records.
    @discardableResult
    func work(field: String = "Answer", _ respond: ([JSONObject]) -> String) throws -> [JSONObject] {
        var invocation = base.root("lambda:ReceiveInvocation", DenyScene.worker)
        if invocation["Payload"] == nil {
            wait(3)
            invocation = base.root("lambda:ReceiveInvocation", DenyScene.worker)
        }
        let records = try JSONValue(parsing: #require(invocation["Payload"]?.string)).array?.compactMap(\.object) ?? []
        let id = invocation["RequestId"]?.string ?? ""
        base.root(
            "lambda:ReportInvocation",
            "\(DenyScene.worker),'RequestId':'\(id)','\(field)':\(Self.quoted(respond(records)))"
        )
        wait(1)
        return records
    }
}
