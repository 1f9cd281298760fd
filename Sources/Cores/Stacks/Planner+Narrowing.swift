import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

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
        // What an API destination returns is the output of the pipes that it enriches.
        let moved: [String] = steps.filter { $0.changed.contains("InvocationEndpoint") }.map(\.resource.logicalID)
        let enriched: [Step] = steps.filter { (step: Step) -> Bool in
            let enrichments: [ResourceReference] =
                step.resource.properties["Enrichment"].map(blueprint.references) ?? []
            return !step.isNew && !step.reshapesEvents && enrichments.contains { moved.contains($0.logicalID) }
        }
        let leaving: [Entry] = leavingEntries.filter {
            $0.identity != nil && (Activity.sends($0.type) || $0.type == Activity.function)
        }
        let all: [ChangedSender] =
            updated + enriched.map { sender($0.entry, reshapes: true) } + leaving.map { sender($0, reshapes: false) }
        return all.filter { $0.entry.type != Activity.archive }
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

    /// A queue changes before its senders, and may refuse their former messages or take them for duplicates.
    func risksOfQueues(beside senders: [ChangedSender]) -> [String] {
        guard !senders.isEmpty else { return [] }
        let size: String = "MaximumMessageSize"
        let ids: String = senders.map(\.entry.logicalID).joined(separator: ", ")
        return steps.filter { $0.entry.type == "AWS::SQS::Queue" && !$0.isNew }.compactMap { (queue: Step) -> String? in
            func limit(in properties: JSONObject) -> Int {
                (properties[size] ?? queue.resource.type.schema[size]?.defaultValue)?.integer ?? 0
            }
            let shrinks: Bool = queue.entry.versions.contains { limit(in: $0.properties) > limit(in: queue.goal) }
            let settings: [String] = (shrinks ? [size] : []) + ["ContentBasedDeduplication", "DeduplicationScope"]
            guard let setting = settings.first(where: queue.changed.contains) else { return nil }
            return
                "\(setting) of \(queue.resource.logicalID) changes while its possible senders do: \(ids). It may refuse "
                + "or drop their messages in between. To avoid that, change them in separate deployments."
        }
    }

    /// A reader that leaves with its senders must still read what they have sent last.
    func risksOfStrandedMessages(beside senders: [ChangedSender]) -> [String] {
        leavingEntries.filter { $0.queue != nil && $0.role == .current && !$0.isStopped }.compactMap {
            (reader: Entry) -> String? in
            guard senders.contains(where: { $0.entry.key != reader.key && $0.readers.contains(reader.key) }),
                !steps.contains(where: { $0.source == reader.queue }),
                let queue = former.sortedEntries.first(where: { $0.identity?.attributes["Arn"] == reader.queue }),
                !survey.deletes(queue),
                let policy = steps.first(where: { (step: Step) -> Bool in
                    step.entry.type.hasBytePrefix("AWS::IAM::") && step.access.removesAllow
                        && step.entry.dependencies.contains(queue.logicalID)
                })
            else { return nil }
            return
                "\(reader.logicalID) may lose its access to \(queue.logicalID) by \(policy.resource.logicalID) before it has read the last messages. "
                + "To avoid that, add the new reader, move the senders, and remove this one in a later deployment."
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
