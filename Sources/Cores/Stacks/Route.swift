import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// The buses that a resource connects. A bus drops what no rule matches, so its rules must outlast all that sends to it.
struct Route {
    static let targetProperties: [String] = ["Targets", "Target", "DestinationConfig"]

    /// The bus whose events a rule matches; nil for other resources.
    var bus: TextKey?
    /// The buses to which it sends.
    var targets: Set<TextKey> = []

    func feeds(_ rule: Route) -> Bool { rule.bus.map { targets.contains($0) } ?? false }
}

extension Route {
    /// A bus of the site is known by its name, and any other by its ARN.
    init(of type: String, _ versions: [StackValue], at site: ResourceSite) {
        self.init()
        guard Activity.sends(type), let latest = versions.last else { return }
        let prefix: String = "arn:\(site.partition):events:\(site.region):\(site.account):event-bus/"
        func key(_ bus: String) -> TextKey {
            TextKey(bus.hasBytePrefix(prefix) ? String(bus.dropFirst(prefix.count)) : bus)
        }
        if type == "AWS::Events::Rule", latest["EventPattern"] != nil {
            bus = key(latest["EventBusName"]?.text ?? "default")
        }
        var values: [StackValue] = []
        for version in versions { values += Self.targetProperties.compactMap { version[$0] } }
        while let value = values.popLast() {
            values += value.children
            guard let text = value.text, text.hasBytePrefix("arn:") else { continue }
            if text.split(separator: ":").last?.hasPrefix("event-bus/") == true { targets.insert(key(text)) }
        }
    }

    init(of type: String, recorded versions: [Settings], at site: ResourceSite) {
        let relevant: [Settings] = Activity.sends(type) ? versions : []
        self.init(of: type, relevant.map { StackValue(JSONValue.object($0.properties)) }, at: site)
    }
}

extension Planner {
    /// Also with the buses that have no ARN yet.
    func route(of step: Step, _ wanted: Wanted) -> Route {
        guard Activity.sends(step.entry.type) else { return Route() }
        func buses(in property: String) -> [TextKey] {
            guard let node = step.resource.properties[property] else { return [] }
            return blueprint.references(in: node).compactMap { busNames[TextKey($0.logicalID)] }
        }
        var route: Route = Route(of: step.entry.type, [wanted.value], at: survey.inspector.site)
        if route.bus != nil, wanted.unknown.contains("EventBusName") {
            route.bus = buses(in: "EventBusName").first ?? TextKey("")
        }
        for property in Route.targetProperties { route.targets.formUnion(buses(in: property)) }
        return route
    }
}

extension [Step] {
    /// Delays what sends to a bus until the rules of that bus are complete and enabled.
    func withSendersAfterRules() -> [Step] {
        guard contains(where: { !$0.route.targets.isEmpty }) else { return self }
        let code: [Step] = filter { $0.entry.type.hasBytePrefix("AWS::Lambda::") }
        let functions: Set<String> = Set(code.map(\.resource.logicalID))
        return delaying { (step: Int, earlier: Int) -> Bool in
            self[step].staysBehind(self[earlier], functions: functions)
        } preferably: { (step: Int, other: Int) -> Bool in
            !self[step].isBraked && self[step].route.feeds(self[other].route)
        }
    }
}

extension [Entry] {
    /// Delays the deletion or restoration of a rule until what sends to its bus is deleted, or has moved back.
    func withRulesAfterSenders(restoring restored: Set<TextKey> = [], at site: ResourceSite) -> [Entry] {
        let isRestored: [Bool] = map { restored.contains($0.key) }
        let routes: [Route] = map {
            Route(of: $0.type, recorded: restored.contains($0.key) ? $0.attempts : $0.versions, at: site)
        }
        let goals: [Route] = map {
            Route(of: $0.type, recorded: restored.contains($0.key) ? [$0.earliest] : [], at: site)
        }
        guard (routes + goals).contains(where: { !$0.targets.isEmpty }) else { return self }
        return delaying { (entry: Int, earlier: Int) -> Bool in
            !isRestored[entry] && isRestored[earlier] && routes[entry].bus != nil
                && routes[entry].bus == goals[earlier].bus
        } preferably: { (entry: Int, other: Int) -> Bool in
            routes[other].feeds(routes[entry])
                || (goals[entry].feeds(goals[other]) && !routes[entry].feeds(goals[other]))
        }
    }
}

extension Array {
    /// Keeps the order, except that an element waits for others. Both closures take the index of an element, and that of another.
    ///
    /// `mustFollow` is asked only about earlier elements, and always holds. `shouldFollow` holds unless it would close a cycle.
    fileprivate func delaying(_ mustFollow: (Int, Int) -> Bool, preferably shouldFollow: (Int, Int) -> Bool)
        -> [Element]
    {
        var followers: [[Int]] = map { _ in [] }
        var waits: [Int] = map { _ in 0 }
        for index in indices {
            for earlier in 0..<index where mustFollow(index, earlier) {
                followers[earlier].append(index)
                waits[index] += 1
            }
        }
        for index in indices {
            let leaders: [Int] = indices.filter { shouldFollow(index, $0) }
            var behind: Set<Int> = [index]
            var pending: [Int] = leaders.isEmpty ? [] : [index]
            while let next = pending.popLast() {
                for follower in followers[next] where behind.insert(follower).inserted { pending.append(follower) }
            }
            for leader in leaders where !behind.contains(leader) {
                followers[leader].append(index)
                waits[index] += 1
            }
        }
        var result: [Element] = []
        while let next = waits.firstIndex(of: 0) {
            result.append(self[next])
            waits[next] = -1
            for follower in followers[next] { waits[follower] -= 1 }
        }
        precondition(result.count == count, "no wait closes a cycle")
        return result
    }
}
