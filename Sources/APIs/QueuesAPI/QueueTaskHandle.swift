import EventModel
import Queues
import SansIO

/// The content of a `TaskHandle`: Base64 of a JSON object with `taskId` and `sourceArn` (spec: control §13.4).
struct QueueTaskHandle {
    let id: MessageID
    let sourceARN: String

    /// Nil if the text is not a handle.
    init?(_ text: String) {
        guard text.utf8.count <= 4_096, let bytes = Base64.decode(text.utf8.span) else { return nil }
        if CombiningMarks.exceedLimit(inJSON: bytes.span) { return nil }
        guard let fields = (try? JSONValue(parsing: bytes, maximumDepth: 4))?.object,
            let id = fields["taskId"]?.string.flatMap({ MessageID($0) }), let source = fields["sourceArn"]?.string
        else { return nil }
        self.id = id
        sourceARN = source
    }

    static func text(of task: QueueMoveTask) -> String {
        let fields: JSONObject = [
            "taskId": .string(task.id.description), "sourceArn": .string(task.source.description),
        ]
        return Base64.encode(JSONValue.object(fields).bytes)
    }
}
