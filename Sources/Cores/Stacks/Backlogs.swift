import EventModel
import SansIO
import StackCalls
import StackResources

/// What waits for a function, or in the queue of a pipe or a mapping, may be of a former form. What matches it stays until it has passed.
extension StackRun {
    /// The node samples the age of a queue's oldest message once a minute.
    private static let patience: Duration = .seconds(90)

    /// Waits for the events that are now on their way to a resource. Returns why they have not passed.
    func backlog(before entry: Entry) -> String? {
        guard !plan.isDeletion, !consent.acceptsRisks, entry.identity != nil else { return nil }
        let interruption: String = "the wait for events in flight was interrupted"
        for relay in relays(before: entry) where !invocations.drainedRelays.contains(relay.key) {
            guard awaitInvocations(needing: relay) else { return interruption }
            do throws(CallFailure) {
                if let count = try remainder(of: relay) {
                    let events: String = count == 1 ? "1 event waits" : "\(count) events wait"
                    return
                        "\(events) for \(relay.logicalID), and may need it as it is. Let them pass, or add --accept-risks"
                }
            } catch {
                return
                    "what waits for \(relay.logicalID) may need it, and cannot be checked (--accept-risks): \(describe(error))"
            }
            invocations.drainedRelays.insert(relay.key)
        }
        return awaitInvocations(needing: entry) ? nil : interruption
    }

    /// Whether a pipe or a mapping must empty its queue before it is deleted, because the senders may have left with it.
    func wouldStrand(_ reader: Entry) -> Bool {
        let isLeftOver: Bool = plan.former.entries[reader.key]?.role == .unused
        guard !isRollingBack, !reader.isStopped, isLeftOver || invocations.hasChangedSender(of: reader) else {
            return false
        }
        let entries: [Entry] = record.sortedEntries
        if consent.destroysData,
            entries.contains(where: { $0.role == .unused && $0.identity?.attributes["Arn"] == reader.queue })
        {
            return false
        }
        return !entries.contains { $0.role == .current && $0.queue == reader.queue }
    }

    /// The functions, pipes and mappings that are known to lead to it, the farthest first.
    /// A rollback waits only where the deployment has changed a sender.
    private func relays(before entry: Entry) -> [Entry] {
        let forwarding: Forwarding = invocations.forwarding
        let bus: TextKey? = forwarding.route(of: entry).bus
        let hasDestinations: Bool = entry.type == Activity.invokeConfig && entry.hasDestinations
        let functions: [Entry] = hasDestinations ? forwarding.functions(behind: entry) : []
        let relays: [Entry] = record.sortedEntries.filter { (relay: Entry) -> Bool in
            guard relay.identity != nil, relay.queue != nil || relay.type == Activity.function else { return false }
            if isRollingBack, !invocations.hasChangedSender(of: relay) || (relay.role == .new && relay.queue == nil) {
                return false
            }
            let reach: Forwarding.Reach = forwarding.reach(of: relay)
            return reach.readers.contains(entry.key) || bus.flatMap { reach.buses[$0] } != nil
                || functions.contains { reach.functions[$0.key] != nil }
        }
        return relays.sorted { forwarding.reach(of: $0).longest > forwarding.reach(of: $1).longest }
    }

    /// How many events wait at the end; nil if none from before the start is left.
    private func remainder(of relay: Entry) throws(CallFailure) -> Int? {
        let site: ResourceSite = inspector.site
        let start: Duration = site.clock.elapsed
        var nodeStart: Int?
        var hasWaited: Bool = false
        while true {
            let waited: Duration = site.clock.elapsed - start
            let count: Int = try site.persisting { () throws(CallFailure) -> Int in
                if let queue = relay.queue?.string {
                    let backlog: QueueBacklog = try site.backlog(ofQueue: queue)
                    return backlog.oldestAge.map { $0 < waited } == true ? 0 : backlog.count
                }
                let backlogs: TargetBacklogs = try site.targetBacklogs()
                guard backlogs.isComplete else {
                    throw CallFailure(
                        .refused,
                        "GetMap leaves out some targets: you may not see them, or too many have a backlog."
                    )
                }
                let limit: Int = nodeStart ?? backlogs.time
                nodeStart = limit
                let arn: String = (relay.identity?.attributes["Arn"]?.string ?? "") + ":"
                return backlogs.targets.filter { ($0.arn + ":").hasBytePrefix(arn) && ($0.oldest ?? limit) <= limit }
                    .reduce(0) { $0 + $1.count }
            }
            if count == 0 {
                // The last of them may still be in a function.
                if hasWaited { noteChange(of: relay) }
                return nil
            }
            guard waited < Self.patience, !relay.isStopped, !isInterrupted() else { return count }
            if !hasWaited { report(.note("Waiting for the backlog of \(relay.logicalID) to pass.")) }
            hasWaited = true
            site.clock.pause(for: .milliseconds(500))
        }
    }
}

extension Entry {
    /// For the settings of a function's asynchronous invocations.
    var hasDestinations: Bool { versions.contains { $0.properties["DestinationConfig"]?.isBlank == false } }

    /// The ARN of the source of a pipe or a mapping; nil for other types.
    var queue: JSONValue? { FilterChange.source(of: type, in: latest.properties) }

    var isStopped: Bool { Activity.brake(of: type).map { latest.properties[$0.key] == $0.value } ?? false }
}
