import EventModel
import SansIO
import StackResources
import StackTemplates

/// The changes of routes that need no consent. A bus, a pipe and a mapping drop what they do not match, so an update that
/// narrows one is a risk unless all that may send to it stays as it is, or only sends more.
///
/// A deletion is no such update: it comes after all other changes, and waits for the events in flight.
extension Planner {
    /// A resource that is in use, and sends less or something else afterwards.
    struct ChangedSender {
        let entry: Entry
        /// Whether the form or the destination of its events changes. Otherwise it only sends less.
        let reshapes: Bool
        /// Whether a function runs other code or gets other input, or leaves. Nobody knows what that sends, or where.
        let affectsCode: Bool
        let buses: Set<TextKey>
        /// The keys of the pipes and mappings that it is known to reach.
        let readers: [TextKey]
    }

    var changedSenders: [ChangedSender] {
        func sender(_ entry: Entry, reshapes: Bool, alsoTo buses: Set<TextKey> = []) -> ChangedSender {
            let reach: Forwarding.Reach = forwarding.reach(of: entry)
            return ChangedSender(
                entry: entry,
                reshapes: reshapes,
                affectsCode: (reshapes || entry.type == Activity.function) && !reach.functions.isEmpty,
                buses: forwarding.buses(behind: entry).union(buses),
                readers: reach.readers
            )
        }
        let updated: [ChangedSender] = steps.filter { $0.reshapesEvents || $0.narrowsRoute || $0.stops }.map {
            sender($0.entry, reshapes: $0.reshapesEvents, alsoTo: $0.route.targets)
        }
        let leaving: [Entry] = leavingEntries.filter {
            $0.identity != nil && (Activity.sends($0.type) || $0.type == Activity.function)
        }
        return (updated + leaving.map { sender($0, reshapes: false) }).filter { $0.entry.type != Activity.archive }
    }

    /// The functions whose aliases or versions a rule sends to. Moving from a function to its alias loses nothing.
    func functions(behind step: Step) -> [Entry] {
        guard step.matching?.addsTargets == true else { return [] }
        let needs: [String] = step.resource.source.dependencies
        let qualifiers: [Step] = steps.filter {
            Activity.publishesCode($0.entry.type) && needs.contains($0.resource.logicalID)
        }
        let ids: [String] = qualifiers.flatMap(\.resource.source.dependencies)
        return steps.filter { $0.entry.type == Activity.function && ids.contains($0.resource.logicalID) }.map(\.entry)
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
            return "\(loss) To avoid that, narrow it in a later deployment of its own."
        }
    }

    private func mayFeed(_ receiver: Step, from sender: ChangedSender) -> Bool {
        if sender.affectsCode { return true }
        if let bus = receiver.route.bus { return sender.buses.contains(bus) }
        guard receiver.filters != nil, let queue = receiver.source?.string else { return false }
        if FilterChange.source(of: sender.entry.type, in: sender.entry.latest.properties) == receiver.source {
            return false
        }
        // A sender may spell out the ARN of a queue, or end a URL with its name.
        let name: String = String(queue.split(separator: ":").last ?? "")
        let namesQueue: Bool = sender.entry.versions.contains {
            JSONValue.object($0.properties).text.contains(name + "\"")
        }
        return sender.reshapes || namesQueue || sender.readers.contains(receiver.entry.key)
    }
}
