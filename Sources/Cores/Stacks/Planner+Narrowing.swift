import EventModel
import SansIO
import StackResources

/// The changes of routes that need no consent. A bus, a pipe and a mapping drop what they do not match, so an update that
/// narrows one is a risk unless all that may send to it stays as it is, or only sends more.
///
/// A deletion is no such update: it comes after all other changes, and waits for the events in flight.
extension Planner {
    /// A resource that is in use, and sends less or something else afterwards.
    struct ChangedSender {
        let entry: Entry
        /// Nobody knows what new code sends, or where.
        let isCode: Bool
        /// Whether it is the form or the destination of its events that changes.
        let reshapes: Bool
        let buses: Set<TextKey>
    }

    func changedSenders(deleting deleted: [Entry]) -> [ChangedSender] {
        var senders: [ChangedSender] = []
        for step in steps where step.reshapesEvents || step.narrowsRoute || step.stops {
            let buses: Set<TextKey> = forwarding.buses(behind: step.entry).union(step.route.targets)
            senders.append(
                ChangedSender(entry: step.entry, isCode: step.changesCode, reshapes: step.reshapesEvents, buses: buses)
            )
        }
        for entry in deleted
        where entry.identity != nil && (Activity.sends(entry.type) || entry.type == Activity.function) {
            senders.append(
                ChangedSender(entry: entry, isCode: false, reshapes: false, buses: forwarding.buses(behind: entry))
            )
        }
        return senders.filter { $0.entry.type != Activity.archive }
    }

    func risksOfNarrowing(beside senders: [ChangedSender]) -> [String] {
        steps.filter(\.narrowsRoute).compactMap { (receiver: Step) -> String? in
            let feeders: [ChangedSender] = senders.filter {
                $0.entry.key != receiver.entry.key && mayFeed(receiver, from: $0)
            }
            guard !feeders.isEmpty else { return nil }
            let id: String = receiver.resource.logicalID
            let ids: String = feeders.map(\.entry.logicalID).joined(separator: ", ")
            let loss: String =
                receiver.filters == nil
                ? "\(id) stops matching some events while its possible senders change: \(ids). Their former events may find no rule."
                : "\(id) loses a filter while its possible senders change: \(ids). It would delete their former messages."
            return "\(loss) To avoid that, narrow it in a later deployment."
        }
    }

    private func mayFeed(_ receiver: Step, from sender: ChangedSender) -> Bool {
        if sender.isCode { return true }
        if let bus = receiver.route.bus { return sender.buses.contains(bus) }
        // A sender may name a queue literally, or reach it through code.
        let source: JSONValue? = FilterChange.source(of: sender.entry.type, in: sender.entry.latest.properties)
        return receiver.filters != nil && (source == nil || source != receiver.source)
    }
}
