import EventModel
import SansIO
import StackResources

/// Where the recorded resources of a stack pass events on: through buses, queues, functions, their destinations and enrichments.
/// They need not change for a sender to reach a bus behind them.
struct Forwarding {
    /// How long an event may take until it arrives, if no queue has a backlog.
    struct Reach {
        var buses: [TextKey: Duration] = [:]
        /// Until they have ended, by their keys.
        var functions: [TextKey: Duration] = [:]
        /// The keys of the pipes and mappings.
        var readers: [TextKey] = []
        /// Until all have passed it on.
        var longest: Duration = .zero
    }

    /// In seconds: for the start of a program or a receive, and the defaults of timeouts.
    private static let margin: Int = 2
    private static let functionTimeout: Int = 3
    private static let apiDestinationTimeout: Int = 5

    private let site: ResourceSite
    /// By logical id.
    private var entries: [TextKey: [Entry]] = [:]
    /// The pipes and mappings by the ARN of their queue.
    private var consumers: [TextKey: [Entry]] = [:]
    /// The seconds of `DelaySeconds`, by the ARN of a queue.
    private var delays: [TextKey: Int] = [:]
    /// By bus.
    private var rules: [TextKey: [Entry]] = [:]
    /// What passes on the results of a function, by its key.
    private var outlets: [TextKey: [Entry]] = [:]
    /// The buses that an entry names, by its key.
    private var targets: [TextKey: Set<TextKey>] = [:]

    init(_ recorded: [Entry], at site: ResourceSite) {
        self.site = site
        for entry in recorded {
            let route: Route = route(of: entry)
            entries[TextKey(entry.logicalID), default: []].append(entry)
            targets[entry.key] = route.targets
            if let arn = entry.identity?.attributes["Arn"]?.string {
                delays[TextKey(arn)] = entry.versions.compactMap { $0.properties["DelaySeconds"]?.integer }.max()
            }
            if let queue = Self.source(of: entry) { consumers[queue, default: []].append(entry) }
            if let bus = route.bus, entry.type != Activity.archive { rules[bus, default: []].append(entry) }
        }
        for entry in recorded where entry.type == Activity.invokeConfig || Self.isEnriched(entry) {
            for function in functions(behind: entry) { outlets[function.key, default: []].append(entry) }
        }
    }

    /// The route with the buses that its events reach later. `needs` are the logical ids through which it may send too.
    func extending(_ route: Route, needs: [String], source: TextKey?) -> Route {
        let next: [Entry] = route.targets.flatMap { rules[$0] ?? [] } + relays(among: needs, source: source)
        return route.adding(Set(reach(from: next, besides: route.bus).buses.keys))
    }

    /// The same for a recorded resource.
    func extending(_ route: Route, of entry: Entry) -> Route {
        guard entry.type != Activity.invokeConfig else { return extending(route, needs: [], source: nil) }
        return route.adding(Set(reach(of: entry).buses.keys))
    }

    /// Empty for a resource that sends nothing. The bus of a rule does not count.
    func reach(of entry: Entry) -> Reach {
        guard Activity.brake(of: entry.type) != nil || Self.isCode(entry) else { return Reach() }
        return reach(from: [entry], besides: route(of: entry).bus)
    }

    /// All buses that the events of a resource are known to reach, also that of a rule itself.
    func buses(behind entry: Entry) -> Set<TextKey> {
        guard entry.type != Activity.invokeConfig else { return extending(route(of: entry), of: entry).targets }
        return Set(reach(from: [entry], besides: nil).buses.keys)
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

    /// Each hop takes as long as its slowest resource.
    private func reach(from start: [Entry], besides ownBus: TextKey?) -> Reach {
        var reach: Reach = Reach()
        var seen: Set<TextKey> = []
        var time: Duration = .zero
        var hop: [Entry] = start.filter { seen.insert($0.key).inserted }
        while !hop.isEmpty {
            time += .seconds(hop.map(seconds).max() ?? 0)
            var next: [Entry] = []
            for entry in hop {
                if entry.type == Activity.function { reach.functions[entry.key] = time }
                if Self.source(of: entry) != nil { reach.readers.append(entry.key) }
                for bus in targets[entry.key] ?? [] where bus != ownBus {
                    if reach.buses.updateValue(time, forKey: bus) == nil { next += rules[bus] ?? [] }
                }
                next += relays(among: entry.dependencies, source: Self.source(of: entry)) + (outlets[entry.key] ?? [])
            }
            hop = next.filter { seen.insert($0.key).inserted }
        }
        reach.longest = time
        return reach
    }

    /// How long a resource may hold an event.
    private func seconds(of entry: Entry) -> Int {
        let versions: [JSONObject] = entry.versions.map(\.properties)
        if entry.type == Activity.function {
            return Self.margin + (versions.map { $0["Timeout"]?.integer ?? Self.functionTimeout }.max() ?? 0)
        }
        guard let queue = Self.source(of: entry) else { return 0 }
        let windows: [Int] = versions.compactMap { (properties: JSONObject) -> Int? in
            let batching: JSONObject =
                properties["SourceParameters"]?.object?["SqsQueueParameters"]?.object ?? properties
            return batching["MaximumBatchingWindowInSeconds"]?.integer
        }
        let enrichments: [Int] =
            Self.isEnriched(entry) ? functions(behind: entry).map(seconds) + [Self.apiDestinationTimeout] : []
        return Self.margin + (delays[queue] ?? 0) + (windows.max() ?? 0) + (enrichments.max() ?? 0)
    }

    /// The functions, and the consumers of the queues other than `source`.
    private func relays(among needs: [String], source: TextKey?) -> [Entry] {
        needs.flatMap { entries[TextKey($0)] ?? [] }.flatMap { (need: Entry) -> [Entry] in
            if Self.isCode(need) { return [need] }
            guard let arn = need.identity?.attributes["Arn"]?.string, TextKey(arn) != source else { return [] }
            return consumers[TextKey(arn)] ?? []
        }
    }

    private static func isCode(_ entry: Entry) -> Bool {
        entry.type == Activity.function || Activity.publishesCode(entry.type)
    }

    private static func isEnriched(_ entry: Entry) -> Bool {
        entry.versions.contains { $0.properties["Enrichment"]?.isBlank == false }
    }

    private static func source(of entry: Entry) -> TextKey? {
        FilterChange.source(of: entry.type, in: entry.latest.properties)?.string.map { TextKey($0) }
    }
}

extension Route {
    fileprivate func adding(_ reached: Set<TextKey>) -> Route {
        var result: Route = self
        result.indirect = reached.subtracting(targets)
        result.targets.formUnion(reached)
        return result
    }
}
