import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// The buses that a resource connects. A bus drops what no rule matches, so its rules must outlast all that sends to it.
struct Route {
    static let targetProperties: [String] = ["Targets", "Target", "DestinationConfig"]
    /// The properties that cannot change what a resource sends.
    static let labels: [String] = ["Description", "Tags"]

    /// The bus whose events a rule or an archive matches; nil for other resources.
    var bus: TextKey?
    /// The buses to which it sends.
    var targets: Set<TextKey> = []
    /// Those of `targets` that it reaches only through other resources.
    var indirect: Set<TextKey> = []
    /// For a function that is created, or its version or alias: the buses to which it sends once something invokes it.
    var relayed: Set<TextKey> = []

    func feeds(_ rule: Route) -> Bool { rule.bus.map { targets.contains($0) } ?? false }

    func feedsDirectly(_ rule: Route) -> Bool { feeds(rule) && rule.bus.map(indirect.contains) == false }
}

extension Route {
    /// A bus of the site is known by its name, and any other by its ARN. Any variable of a function may name a bus.
    init(of type: String, _ versions: [StackValue], at site: ResourceSite) {
        self.init()
        guard Self.exists(for: type), let latest = versions.last else { return }
        let prefix: String = "arn:\(site.partition):events:\(site.region):\(site.account):event-bus/"
        func key(_ bus: String) -> TextKey {
            TextKey(bus.hasBytePrefix(prefix) ? String(bus.dropFirst(prefix.count)) : bus)
        }
        if type == "AWS::Events::Rule", latest["EventPattern"] != nil {
            bus = key(latest["EventBusName"]?.text ?? "default")
        }
        if type == Activity.archive { bus = key(latest["SourceArn"]?.text ?? "") }
        var values: [StackValue] = []
        for version in versions {
            values += Self.targetProperties.compactMap { version[$0] }
            let variables: [StackValue] = version["Environment"]?["Variables"]?.children ?? []
            targets.formUnion(variables.compactMap(\.text).map(key))
        }
        while let value = values.popLast() {
            values += value.children
            guard let text = value.text, text.hasBytePrefix("arn:") else { continue }
            if text.split(separator: ":").last?.hasPrefix("event-bus/") == true { targets.insert(key(text)) }
        }
    }

    init(of type: String, recorded versions: [Settings], at site: ResourceSite) {
        let relevant: [Settings] = Self.exists(for: type) ? versions : []
        self.init(of: type, relevant.map { StackValue(JSONValue.object($0.properties)) }, at: site)
    }

    fileprivate static func exists(for type: String) -> Bool {
        Activity.sends(type) || type == Activity.function || type == Activity.archive
    }
}

extension Planner {
    /// Also with the buses that have no ARN yet. Of a function's buses, only those count that are new to it.
    func route(of step: Step, _ wanted: Wanted) -> Route {
        let type: String = step.entry.type
        let isCode: Bool = type == Activity.function || Activity.publishesCode(type)
        guard Route.exists(for: type) || isCode else { return Route() }
        func buses(in property: String) -> [TextKey] {
            guard let node = step.resource.properties[property] else { return [] }
            return blueprint.references(in: node).compactMap { busNames[TextKey($0.logicalID)] }
        }
        var route: Route = Route(of: type, [wanted.value], at: survey.inspector.site)
        if route.bus != nil, let property = wanted.unknown.first(where: ["EventBusName", "SourceArn"].contains) {
            route.bus = buses(in: property).first ?? TextKey("")
        }
        for property in Route.targetProperties { route.targets.formUnion(buses(in: property)) }
        if type == Activity.function {
            if wanted.unknown.contains("Environment") { route.targets.formUnion(buses(in: "Environment")) }
            let settled: [Settings] = step.kind == .create ? [] : step.entry.settled.map { [$0] } ?? []
            route.targets.subtract(Route(of: type, recorded: settled, at: survey.inspector.site).targets)
        } else {
            for need in steps where step.resource.source.dependencies.contains(need.resource.logicalID) {
                route.targets.formUnion(need.route.relayed)
                if isCode, need.entry.type == Activity.function { route.targets.formUnion(need.route.targets) }
            }
        }
        let needs: [String] = Activity.brake(of: type) == nil ? [] : step.resource.source.dependencies
        let source: TextKey? = FilterChange.source(of: type, in: wanted.known)?.string.map { TextKey($0) }
        let changesEvents: Bool =
            step.isNew || step.entry.versions.flatMap(wanted.changes).contains { !Route.labels.contains($0) }
        if changesEvents { route = forwarding.extending(route, needs: needs, source: source) }
        return isCode && step.kind == .create ? Route(relayed: route.targets) : route
    }
}

extension [Entry] {
    /// Delays the deletion or restoration of a rule until what sends to its bus is deleted, or has moved back.
    /// Filters are restored after the senders, and a rule after another that gets its events back.
    func withRulesAfterSenders(
        restoring restored: Set<TextKey> = [],
        through forwarding: Forwarding? = nil,
        at site: ResourceSite
    ) -> [Entry] {
        let isRestored: [Bool] = map { restored.contains($0.key) }
        // An alias sends where its function does.
        let senders: [Entry] = map { (entry: Entry) -> Entry in
            guard Activity.publishesCode(entry.type) else { return entry }
            return first { $0.type == Activity.function && entry.dependencies.contains($0.logicalID) } ?? entry
        }
        let routes: [Route] = senders.map { (entry: Entry) -> Route in
            let route: Route = Route(
                of: entry.type,
                recorded: restored.contains(entry.key) ? entry.attempts : entry.versions,
                at: site
            )
            return forwarding?.extending(route, of: entry) ?? route
        }
        let goals: [Route] = senders.map {
            Route(of: $0.type, recorded: restored.contains($0.key) ? [$0.earliest] : [], at: site)
        }
        let refilters: [Bool] = map {
            restored.contains($0.key)
                && FilterChange(of: $0.type, from: $0.latest.properties, to: $0.earliest.properties) != nil
        }
        let matchings: [RuleChange?] = map { restored.contains($0.key) ? $0.undoingOfRule : nil }
        func mayHandEvents(from entry: Int, to other: Int) -> Bool {
            guard let own = matchings[entry], let others = matchings[other] else { return false }
            return routes[entry].bus == goals[other].bus && own.mayHandEvents(to: others)
        }
        let hasSender: Bool = (routes + goals).contains { !$0.targets.isEmpty }
        guard hasSender || refilters.contains(true) || matchings.contains(where: { $0 != nil }) else { return self }
        return delaying { (entry: Int, earlier: Int) -> Bool in
            !isRestored[entry] && isRestored[earlier] && routes[entry].bus != nil
                && routes[entry].bus == goals[earlier].bus
        } preferably: { (entry: Int, other: Int) -> Bool in
            (self[entry].dependencies.contains(self[other].logicalID)
                ? routes[other].feedsDirectly(routes[entry]) : routes[other].feeds(routes[entry]))
                || (mayHandEvents(from: entry, to: other) && !mayHandEvents(from: other, to: entry))
                || (refilters[entry] && !refilters[other] && Activity.sends(self[other].type)
                    && !routes[entry].feeds(routes[other]))
                || (goals[entry].feeds(goals[other]) && !routes[entry].feeds(goals[other]))
        }
    }
}
