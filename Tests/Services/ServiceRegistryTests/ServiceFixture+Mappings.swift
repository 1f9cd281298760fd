import Assembly
import EventModel
import Mappings
import Polling
import Queues
import Router
import ServiceKit

extension ServiceFixture {
    static let mappings = Self(evidence: "[idle]") { client in
        try client.call("sqs", "CreateQueue", "'QueueName':'q'")
        let table = client.host.parts.mappings.table
        let queue = QueueKey(region: "us-east-1", account: client.account, name: "q")
        var mapping = Mapping(queue: queue, function: client.arn("lambda", "function:f"))
        (mapping.patterns, mapping.maximumConcurrency) = ([#"{"body":["a"]}"#], 7)
        let key = table.key("m", of: client.account, region: queue.region)
        _ = try client.host.wait { table.put(key, { _ throws(ResourceError) in mapping }, completion: $0) }
            .get()
    } read: {
        let state = $0.host.parts.pollers[$0.arn("lambda", "event-source-mapping:m")]?.state
        return try $0.send("lambda", "GET /2015-03-31/event-source-mappings").body + "[\(state?.rawValue ?? "")]"
    }
}
