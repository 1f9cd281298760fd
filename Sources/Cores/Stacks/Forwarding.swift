import EventModel
import SansIO
import StackResources

/// Where the recorded resources of a stack pass events on: through buses, queues and functions. Their rules need not change for a
/// sender to reach a bus behind them.
struct Forwarding {
    private let site: ResourceSite
    /// By logical id.
    private var entries: [TextKey: [Entry]] = [:]
    /// The pipes and mappings by the ARN of their queue.
    private var consumers: [TextKey: [Entry]] = [:]
    /// By bus.
    private var rules: [TextKey: [Entry]] = [:]

    init(_ recorded: [Entry], at site: ResourceSite) {
        self.site = site
        for entry in recorded {
            entries[TextKey(entry.logicalID), default: []].append(entry)
            if let queue = Self.source(of: entry) { consumers[queue, default: []].append(entry) }
            if let bus = route(of: entry).bus, entry.type != Activity.archive { rules[bus, default: []].append(entry) }
        }
    }

    /// The route with the buses that its events reach later. `needs` are the logical ids through which it may send too.
    func extending(_ route: Route, needs: [String], source: TextKey?) -> Route {
        var reached: Set<TextKey> = []
        var seen: Set<TextKey> = []
        var pending: [Entry] = route.targets.flatMap { rules[$0] ?? [] } + relays(among: needs, source: source)
        while let entry = pending.popLast() {
            guard seen.insert(entry.key).inserted else { continue }
            for bus in self.route(of: entry).targets where bus != route.bus && reached.insert(bus).inserted {
                pending += rules[bus] ?? []
            }
            pending += relays(among: entry.dependencies, source: Self.source(of: entry))
        }
        var result: Route = route
        result.indirect = reached.subtracting(route.targets)
        result.targets.formUnion(reached)
        return result
    }

    /// The same for a recorded resource.
    func extending(_ route: Route, of entry: Entry) -> Route {
        guard Activity.brake(of: entry.type) != nil || !route.targets.isEmpty || entry.type == Activity.function else {
            return route
        }
        let needs: [String] = entry.type == Activity.invokeConfig ? [] : entry.dependencies
        return extending(route, needs: needs, source: Self.source(of: entry))
    }

    func route(of entry: Entry) -> Route { Route(of: entry.type, recorded: entry.versions, at: site) }

    /// The function itself, or those that a resource refers to, also through an alias or a version.
    func functions(behind entry: Entry) -> [Entry] {
        guard entry.type != Activity.function else { return [entry] }
        var found: [Entry] = []
        var seen: Set<TextKey> = []
        var pending: [String] = entry.dependencies
        while let id = pending.popLast() {
            guard seen.insert(TextKey(id)).inserted else { continue }
            let needs: [Entry] = entries[TextKey(id)] ?? []
            found += needs.filter { $0.type == Activity.function }
            pending += needs.filter { Activity.publishesCode($0.type) }.flatMap(\.dependencies)
        }
        return found
    }

    /// The functions, and the consumers of the queues other than `source`.
    private func relays(among needs: [String], source: TextKey?) -> [Entry] {
        needs.flatMap { entries[TextKey($0)] ?? [] }.flatMap { (need: Entry) -> [Entry] in
            if need.type == Activity.function || Activity.publishesCode(need.type) { return [need] }
            guard let arn = need.identity?.attributes["Arn"]?.string, TextKey(arn) != source else { return [] }
            return consumers[TextKey(arn)] ?? []
        }
    }

    private static func source(of entry: Entry) -> TextKey? {
        FilterChange.source(of: entry.type, in: entry.latest.properties)?.string.map { TextKey($0) }
    }
}
