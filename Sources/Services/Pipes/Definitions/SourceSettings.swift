import EventModel
import Polling
import Router
import SansIO

/// The source of a pipe with its `SourceParameters`, validated and with their defaults (spec: pipes §4, §6).
struct SourceSettings {
    let batchSize: Int
    let window: Duration
    let filter: MessageFilter?

    /// With the budget of a call, the filters are checked as new ones.
    init(_ pipe: Pipe, parameters: JSONObject, checking work: WorkBudget? = nil) throws(TargetFault) {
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
            let compiled =
                if let work { try MessageFilter(newPatterns: patterns, work: work) } else {
                    try MessageFilter(patterns: patterns)
                }
            filter = patterns.isEmpty ? nil : compiled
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
