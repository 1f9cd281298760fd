import EventModel
import SansIO
import StackResources

/// The invocations that may still run as before, after their function or their source has changed. A bus accepts their events whether or
/// not a rule matches them, so its rules and their own destinations stay until they have ended. No call tells when that is, but the timeout does.
///
/// Times are those of the site's clock.
struct RunningInvocations {
    /// For the start of the program.
    private static let margin: Int = 2
    private static let defaultTimeout: Int = 3
    private static let apiDestinationTimeout: Int = 5

    var forwarding: Forwarding
    /// When those end that began before the stack's last change. The record no longer tells where they send.
    var endOfEarlier: Duration?
    /// By bus, and by the key of a function.
    private var busEnds: [TextKey: Duration] = [:]
    private var functionEnds: [TextKey: Duration] = [:]
    /// The functions of the rules that have changed.
    private var noted: Set<TextKey> = []

    init(of entries: [Entry], changedAt: Duration?, at site: ResourceSite) {
        forwarding = Forwarding(entries, at: site)
        guard let changedAt, let longest = entries.compactMap(Self.duration).max() else { return }
        endOfEarlier = changedAt + longest
    }

    /// Call it after a resource is updated, restored or deleted, with its former entry.
    mutating func noteChange(of entry: Entry, at now: Duration) {
        let isCode: Bool = entry.type == Activity.function || Activity.publishesCode(entry.type)
        guard entry.identity != nil, isCode || Activity.brake(of: entry.type) != nil else { return }
        let route: Route = forwarding.route(of: entry)
        let functions: [Entry] = forwarding.functions(behind: entry)
        guard let longest = (functions + [entry]).compactMap(Self.duration).max() else { return }
        var buses: Set<TextKey> = Self.isEnriched(entry) ? forwarding.extending(route, of: entry).targets : []
        for function in functions {
            functionEnds[function.key] = now + longest
            // Otherwise each of many rules would wait for the one before.
            guard route.bus == nil || noted.insert(function.key).inserted else { continue }
            buses.formUnion(forwarding.extending(forwarding.route(of: function), of: function).targets)
        }
        for bus in buses where bus != route.bus { busEnds[bus] = max(busEnds[bus] ?? now, now + longest) }
    }

    /// Until when a resource must take what it takes now; nil if it need not.
    func end(ofThoseNeeding entry: Entry) -> Duration? {
        guard entry.identity != nil else { return nil }
        if entry.type == Activity.invokeConfig {
            return (forwarding.functions(behind: entry).map { functionEnds[$0.key] } + [endOfEarlier]).compactMap { $0 }
                .max()
        }
        guard let bus = forwarding.route(of: entry).bus else { return nil }
        return [busEnds[bus], endOfEarlier].compactMap { $0 }.max()
    }

    /// How long a function or the enrichment of a pipe may take; nil for other resources.
    private static func duration(of entry: Entry) -> Duration? {
        if isEnriched(entry) { return .seconds(apiDestinationTimeout + margin) }
        guard entry.type == Activity.function else { return nil }
        let timeouts: [Int] = entry.versions.map { $0.properties["Timeout"]?.integer ?? defaultTimeout }
        return timeouts.max().map { .seconds($0 + margin) }
    }

    private static func isEnriched(_ entry: Entry) -> Bool {
        entry.versions.contains { $0.properties["Enrichment"]?.isBlank == false }
    }
}
