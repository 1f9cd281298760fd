import EventModel
import StackCalls

/// A pipe or a mapping.
package struct QueueReader {
    /// Such as "the pipe".
    package let kind: String
    /// What `Ref` would give for it.
    package let reference: String
}

extension ResourceSite {
    /// Those of the account and region whose source is this ARN.
    package func readers(of queue: JSONValue) throws(CallFailure) -> [QueueReader] {
        let pipes: [JSONValue] = try caller.list(.pipes, "ListPipes", ["SourcePrefix": queue], items: "Pipes")
        let names: [String] = pipes.filter { $0.object?["Source"] == queue && $0.object?["CurrentState"] != "DELETING" }
            .compactMap { $0.object?["Name"]?.string }
        let mappings: [JSONValue] = try caller.list(
            .lambda,
            "ListEventSourceMappings",
            ["EventSourceArn": queue],
            items: "EventSourceMappings",
            paging: .nextMarker
        )
        return mappings.compactMap { $0.object?["UUID"]?.string }.map {
            QueueReader(kind: "the mapping", reference: $0)
        }
            + names.map { QueueReader(kind: "the pipe", reference: $0) }
    }
}
