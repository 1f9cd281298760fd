import EventModel
import SansIO
import StackResources

/// A running pipe or mapping with filters. It deletes the other messages of its queue, which may be meant for whoever reads before or after it.
struct FilteredReader: Equatable {
    let queue: JSONValue
    let filters: [JSONValue]

    /// Such filters may differ although they compare as equal.
    var hasSecret: Bool { filters.contains(where: \.hasSecret) }

    /// Nil for other resources, and while the queue is unknown.
    init?(of type: String, _ properties: JSONObject) {
        guard let queue = FilterChange.source(of: type, in: properties), let brake = Activity.brake(of: type),
            properties[brake.key] != brake.value
        else { return nil }
        self.queue = queue
        filters = FilterChange.filters(of: type, in: properties)
        guard !filters.isEmpty else { return nil }
    }
}

extension Planner {
    /// The filters of a reader that keeps running are ordered instead (``FilterChange``).
    func risksOfFilteredReaders() -> [String] {
        let leavingQueues: [JSONValue] = former.sortedEntries.filter { !taken.contains($0.key) && !$0.isRetained }
            .compactMap { $0.identity?.attributes["Arn"] }
        let wanted: [FilteredReader] = steps.compactMap(\.reader)
        var recorded: [FilteredReader] = []
        var risks: [String] = []
        for entry in former.sortedEntries {
            // An interrupted command may have started it.
            let versions: [FilteredReader] = entry.versions.compactMap { FilteredReader(of: entry.type, $0.properties) }
            guard let reader = versions.first else { continue }
            if entry.role != .new, FilteredReader(of: entry.type, entry.earliest.properties) != nil {
                recorded.append(reader)
            }
            let handlers: [TextKey] = forwarding.functions(behind: entry).map(\.key)
            let keepsRunning: Bool = steps.contains { $0.entry.key == entry.key && $0.isRunning }
            guard !keepsRunning, !wanted.contains(reader) || reader.hasSecret, !leavingQueues.contains(reader.queue),
                steps.contains(where: { $0.maySupply(reader.queue) && !handlers.contains($0.entry.key) })
            else { continue }
            risks.append(
                "\(entry.logicalID) deletes what its filters do not match until it is stopped or removed, and senders change meanwhile. "
                    + "To avoid that, stop or remove it in a deployment of its own."
            )
        }
        let queues: [JSONValue] = steps.filter { $0.isNew }.compactMap { $0.entry.identity?.attributes["Arn"] }
        for step in steps {
            guard let reader = step.reader, !recorded.contains(reader), !queues.contains(reader.queue),
                step.isNew || !step.wasRunning,
                steps.contains(where: { !$0.isNew && $0.entry.type != Activity.function && $0.maySupply(reader.queue) })
            else { continue }
            risks.append(
                "\(step.resource.logicalID) begins to delete what its filters do not match, and senders change meanwhile. "
                    + "To avoid that, change the senders in an earlier deployment."
            )
        }
        return risks
    }
}

extension Step {
    fileprivate var wasRunning: Bool {
        Activity.brake(of: entry.type).map { entry.earliest.properties[$0.key] != $0.value } ?? false
    }

    /// Whether its change may alter what a queue receives.
    fileprivate func maySupply(_ queue: JSONValue) -> Bool {
        guard change != nil, source != queue, isNew || !changed.allSatisfy(Route.labels.contains) else { return false }
        return Activity.sends(entry.type) || entry.type == Activity.function
    }
}
