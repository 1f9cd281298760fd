import EventModel
import SansIO
import StackResources

/// The events of the former form that functions and pipes may still hold after a sender has changed. A bus accepts them whether or not a
/// rule matches, so its rules and the functions' destinations stay until they have passed. No call tells when running ones end, but the timeouts do.
///
/// Times are those of the site's clock.
struct RunningInvocations {
    var forwarding: Forwarding
    /// For those that began before the stack's last change. The record no longer tells where they go.
    var endOfEarlier: Duration?
    /// The functions, pipes and mappings whose backlog has passed since their senders last changed.
    var drainedRelays: Set<TextKey> = []
    /// For those of former code, which may send to any bus.
    private var endOfCode: Duration?
    /// By bus, and by the key of a function, a pipe or a mapping.
    private var busEnds: [TextKey: Duration] = [:]
    private var relayEnds: [TextKey: Duration] = [:]

    init(of entries: [Entry], changedAt: Duration?, at site: ResourceSite) {
        let recorded: Forwarding = Forwarding(entries, at: site)
        forwarding = recorded
        endOfEarlier = changedAt.map { $0 + (entries.map { recorded.reach(of: $0).longest }.max() ?? .zero) }
    }

    /// Call it after a resource is updated, restored or deleted, with its former entry. With `reshaping`, the functions behind it
    /// run other code, or get other input.
    mutating func noteChange(of entry: Entry, reshaping: Bool, at now: Duration) {
        guard entry.identity != nil else { return }
        let reach: Forwarding.Reach = forwarding.reach(of: entry)
        drainedRelays.subtract(reach.readers + reach.functions.keys)
        if reshaping, !reach.functions.isEmpty {
            endOfCode = max(endOfCode ?? now, now + reach.longest)
        }
        busEnds.merge(reach.buses.mapValues { now + $0 }, uniquingKeysWith: max)
        relayEnds.merge(reach.functions.mapValues { now + $0 }, uniquingKeysWith: max)
        // A reader takes the next messages only when its target is free.
        relayEnds.merge(
            reach.readers.filter { $0 != entry.key }.map { ($0, now + reach.longest) },
            uniquingKeysWith: max
        )
    }

    /// Whether this command has changed something that sends to a function, or to the queue of a pipe or a mapping.
    func hasChangedSender(of reader: Entry) -> Bool { relayEnds[reader.key] != nil }

    /// Until when a resource must take what it takes now; nil if it need not.
    func end(ofThoseNeeding entry: Entry) -> Duration? {
        guard entry.identity != nil else { return nil }
        if entry.type == Activity.invokeConfig {
            guard entry.hasDestinations else { return nil }
            return (forwarding.functions(behind: entry).map { relayEnds[$0.key] } + [endOfEarlier]).compactMap { $0 }
                .max()
        }
        if FilterChange.source(of: entry.type, in: entry.latest.properties) != nil {
            return [relayEnds[entry.key], endOfEarlier].compactMap { $0 }.max()
        }
        guard let bus = forwarding.route(of: entry).bus else { return nil }
        return [busEnds[bus], endOfCode, endOfEarlier].compactMap { $0 }.max()
    }
}
