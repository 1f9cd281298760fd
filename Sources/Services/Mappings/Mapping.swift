import EventModel
import Polling
import Queues
import SansIO
import ServiceKit
import StorePorts

/// An event source mapping from a queue to a function (spec: pipes §10). The name in its key is its UUID.
package struct Mapping: TaggedRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("event-source-mapping")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "event source mappings"
    package static let maximumTags: Int = 50
    package static let batchSizes: ClosedRange<Int> = 1...10_000
    package static let windows: ClosedRange<Int> = 0...300
    package static let concurrencies: ClosedRange<Int> = 2...1_000

    package let queue: QueueKey
    /// The ARN, with the qualifier if one was given.
    package var function: String
    package var isEnabled: Bool = true
    package var batchSize: Int = 10
    package var windowSeconds: Int = 0
    package var maximumConcurrency: Int?
    package var patterns: [String] = []
    package var reportsItemFailures: Bool = false
    /// Whether `MetricsConfig` asks for the metrics, which every mapping has.
    package var requestsMetrics: Bool = false
    package var modified: Timestamp = .zero
    package var tags: [Tag] = []
    /// ``patterns``, compiled when the row is decoded.
    private(set) var filter: MessageFilter?

    package init(queue: QueueKey, function: String) {
        self.queue = queue
        self.function = function
    }

    package init?(_ object: JSONObject) {
        guard let queue = object["queue"]?.string.flatMap({ ARN($0) }).flatMap({ QueueKey($0) }),
            let function = object["function"]?.string, let modified = object["modified"]?.integer,
            let size = object["batchSize"]?.integer, Self.batchSizes.contains(size),
            let window = object["windowSeconds"]?.integer, Self.windows.contains(window),
            object["maximumConcurrency"]?.integer.map(Self.concurrencies.contains) ?? true,
            let patterns = object["patterns"]?.array?.map({ $0.string ?? "" }),
            let filter = try? MessageFilter(patterns: patterns)
        else { return nil }
        self.init(queue: queue, function: function)
        isEnabled = object["isEnabled"]?.bool == true
        batchSize = size
        windowSeconds = window
        maximumConcurrency = object["maximumConcurrency"]?.integer
        reportsItemFailures = object["reportsItemFailures"]?.bool == true
        requestsMetrics = object["requestsMetrics"]?.bool == true
        self.patterns = patterns
        self.filter = filter
        self.modified = Timestamp(milliseconds: Int64(modified))
    }

    package var compiledBytes: Int { PollerDefinition.idleBytes + (filter?.footprint ?? 0) }

    package var object: JSONObject {
        var fields: JSONObject = [
            "queue": .string(queue.description), "function": .string(function), "isEnabled": .bool(isEnabled),
            "batchSize": .integer(batchSize), "windowSeconds": .integer(windowSeconds),
            "patterns": .array(patterns.map(JSONValue.string)), "reportsItemFailures": .bool(reportsItemFailures),
            "requestsMetrics": .bool(requestsMetrics), "modified": .integer(modified.milliseconds),
        ]
        fields["maximumConcurrency"] = maximumConcurrency.map { .integer($0) }
        return fields
    }
}

extension ResourceKey {
    package var mappingARN: String {
        "arn:\(ARN.partition(of: region)):lambda:\(region):\(account):event-source-mapping:\(name)"
    }

    package init?(mappingARN arn: ARN) {
        let parts = arn.resource.split(separator: ":", omittingEmptySubsequences: false)
        guard arn.hasPartitionOfRegion, arn.service == "lambda", parts.count == 2, parts[0] == "event-source-mapping",
            let account = AccountID(arn.account)
        else { return nil }
        self.init(Mapping.kind, region: arn.region, account: account, name: String(parts[1]))
    }
}
