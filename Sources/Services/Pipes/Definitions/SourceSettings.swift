import EventModel
import Polling
import Router

/// The source of a pipe with its `SourceParameters`, validated and with their defaults (spec: pipes §4, §6).
struct SourceSettings {
    let batchSize: Int
    let window: Duration
    let filter: MessageFilter?

    init(_ pipe: Pipe, parameters: JSONObject) throws(TargetFault) {
        let given = parameters["SourceParameters"]?.object
        let batching = given?["SqsQueueParameters"]?.object
        let size = batching?["BatchSize"]?.integer ?? pipe.defaultBatchSize
        let seconds = batching?["MaximumBatchingWindowInSeconds"]?.integer ?? 0
        guard (1...pipe.maximumBatchSize).contains(size), (0...300).contains(seconds) else {
            throw .invalid("BatchSize can be at most \(pipe.maximumBatchSize) with this target and enrichment.")
        }
        guard !pipe.source.resource.hasSuffix(".fifo") || (size <= 10 && seconds == 0) else {
            throw .invalid("A FIFO queue allows a BatchSize of at most 10, and no batching window.")
        }
        let patterns = (given?["FilterCriteria"]?.object?["Filters"]?.array ?? []).map {
            $0.object?["Pattern"]?.string ?? ""
        }
        do throws(MessageFilter.Fault) {
            filter = patterns.isEmpty ? nil : try MessageFilter(patterns: patterns)
        } catch {
            throw .invalid(error.message)
        }
        batchSize = size
        window = .seconds(seconds)
    }
}

extension Pipe {
    fileprivate var maximumBatchSize: Int {
        min(Destination(target).maximumBatchSize, Destination(enrichment ?? target).maximumBatchSize)
    }

    package var defaultBatchSize: Int { min(10, maximumBatchSize) }
}
