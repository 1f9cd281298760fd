import AWSWire
import Accounting
import Authorization
import EventModel
import Explain
import Health
import KeyManagement
import Metrics
import Polling
import Router
import SansIO

extension InspectionService {
    var mapOperation: DeclaredOperation {
        let readers: [DeclaredAction] = [
            .init("busbar:GetMap", on: ["event-bus"]), .describeBus, .describeArchive, .getSchedule,
            .init("logs:DescribeLogStreams", on: ["log-group"]),
        ]
        return operation("GetMap", on: .account, fields: ["bus", "limit"], asking: readers + Self.healthReaders)
            .limited(calls: 8, bytes: TenantMap.reservedBytes).run(getMap)
    }

    private func getMap(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let (account, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let bus = input.string("bus", length: 1...256, pattern: .busName)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        if let bus {
            let address = BusAddress(region: call.region, account: account, name: bus)
            try access(of: request).require("events:ListRules", on: router.resources.bus(address).resource)
            guard router.catalog.state.bus(address) != nil else {
                throw AWSError(.resourceNotFound, "Event bus \(bus) does not exist.")
            }
        }
        explainer.overview(of: account) { [self] overview in
            router.metrics.activity(of: account, region: call.region, bus: bus, limit: limit) { [self] activity in
                let map = TenantMap(
                    access: access(of: request),
                    bus: bus,
                    overview: overview,
                    activity: activity,
                    bindings: router.context.roleBindings.all(of: account)
                )
                map.write(limit: limit) { respond(.success($0)) }
            }
        }
    }
}

/// The buses and rules of an account in one region that matter most: those that fail, then the busiest, then the first by name.
private struct TenantMap {
    /// What the call reserves. The usage that it reports leaves this out.
    static let reservedBytes: Int = 4 << 20

    let access: CallerAccess
    /// The only bus to show; nil for all.
    let bus: String?
    let overview: Overview
    let activity: RuleActivity
    let bindings: [RoleBinding]

    private static let maximumBuses: Int = 100
    private static let maximumSubscriptions: Int = 5
    private static let maximumPaused: Int = 100
    private var router: EventRouter { access.router }
    private var state: CatalogState { router.catalog.state }

    private var account: AccountID { access.call.caller.account }

    func write(limit: Int, completion: @escaping (JSONObject) -> Void) {
        let pollers: [QueuePoller] =
            bus == nil ? access.explainer.pollers.mostUrgent(limit, of: account, in: access.call.region).first : []
        // An error may need the policies of all buses, which are too many for the turn of one item.
        access.viewer.render {
            for problem in overview.targets { _ = problem.json(for: access.viewer) }
            for poller in pollers { _ = poller.problemText(for: access.viewer) }
        } then: {
            addProblems(limit: limit, completion: completion)
        }
    }

    private func addProblems(limit: Int, completion: @escaping (JSONObject) -> Void) {
        var urgent: [String] = []
        collect(overview.targets) { problem in
            guard isVisible(problem) else { return nil }
            if problem.health?.name.kind != .subscription { urgent.append(problem.rule) }
            var shown: TargetOverview = problem
            shown.health = problem.health.map(access.limiting)
            shown.waiting = shown.health?.condition.waiting ?? problem.waiting
            return .object(shown.json(for: access.viewer))
        } then: { problems in
            var usage: AccountCost = router.ledger.cost(of: account)
            usage.memoryBytes = max(0, usage.memoryBytes - Self.reservedBytes)
            let output: JSONObject = [
                "time": .integer(router.now.milliseconds), "countedSince": .integer(activity.since.milliseconds),
                "problems": .array(problems), "usage": .object(usage.json),
                "keptLetters": .integer(overview.keptLetters),
            ]
            let hasMore: Bool = overview.otherTargets > 0 || problems.count < overview.targets.count
            addBuses(to: output, failing: urgent, limit: limit) { output in
                addPaused(to: output, hasMoreProblems: hasMore) { addPollers(to: $0, limit: limit, then: completion) }
            }
        }
    }

    /// Works in turns, because each item may have a policy to compile.
    private func collect<Item>(
        _ items: some Sequence<Item>,
        _ show: @escaping (Item) -> JSONValue?,
        then: @escaping ([JSONValue]) -> Void
    ) {
        var shown: [JSONValue] = []
        router.clock.inPieces(ArraySlice(items), for: .account(account)) { item in
            if let value = show(item) { shown.append(value) }
        } then: {
            then(shown)
        }
    }

    private func addBuses(to output: JSONObject, failing: [String], limit: Int, then: @escaping (JSONObject) -> Void) {
        let urgent =
            failing.compactMap { BusAddress.rule(arn: $0) }
            + activity.busiest.map { (bus: address($0.bus), rule: $0.name) }
        let names = bus.map { [$0] } ?? state.busNames(of: account, region: access.call.region)
        var seen: Set<String> = []
        let all: [BusAddress] = (urgent.map(\.bus) + names.prefix(Self.maximumBuses).map(address))
            .filter { seen.insert($0.arn).inserted }
        var buses: [BusAddress] = []
        collect(all.prefix(Self.maximumBuses)) { bus in
            guard isVisible(bus) else { return nil }
            buses.append(bus)
            return json(of: bus)
        } then: { shownBuses in
            var candidates = urgent.filter { buses.contains($0.bus) }
            for bus in buses where candidates.count < urgent.count + limit {
                candidates += state.ruleNames(on: bus).prefix(limit).map { (bus: bus, rule: $0) }
            }
            let rules = candidates.filter { seen.insert($0.bus.ruleARN($0.rule)).inserted }.prefix(limit)
            collect(rules) {
                json(of: $0.rule, on: $0.bus)
            } then: { shownRules in
                var output: JSONObject = output
                output["buses"] = .array(shownBuses)
                output["hasMoreBuses"] = .bool(names.count > Self.maximumBuses)
                output["rules"] = .array(shownRules)
                then(output)
            }
        }
    }

    private func addPaused(to output: JSONObject, hasMoreProblems: Bool, then: @escaping (JSONObject) -> Void) {
        let paused = router.keys.pausedResources(of: account, in: access.call.region)
        collect(paused.prefix(Self.maximumPaused)) { one in
            guard showsKey(of: one.arn) else { return nil }
            return .object(["resource": .string(one.arn), "key": .string(one.key), "reason": .string(one.reason)])
        } then: { shown in
            var output: JSONObject = output
            output["hasMoreProblems"] = .bool(hasMoreProblems || shown.count < paused.count)
            output["paused"] = .array(shown)
            then(output)
        }
    }

    private func addPollers(to output: JSONObject, limit: Int, then: @escaping (JSONObject) -> Void) {
        let region: String = access.call.region
        let pollers =
            bus == nil ? access.explainer.pollers.mostUrgent(limit, of: account, in: region) : (first: [], others: 0)
        collect(pollers.first) {
            access.shows($0) ? $0.json(for: access.viewer) : nil
        } then: { shown in
            var output: JSONObject = output
            output["pollers"] = .array(shown)
            output["hasMorePollers"] = .bool(pollers.others > 0)
            then(output)
        }
    }

    private func address(_ name: String) -> BusAddress {
        BusAddress(region: access.call.region, account: access.call.caller.account, name: name)
    }

    private func isVisible(_ bus: BusAddress) -> Bool {
        let resource = router.resources.bus(bus).resource
        return state.bus(bus) != nil
            && ["busbar:GetMap", "events:ListRules"].allSatisfy { access.allows($0, on: resource) }
    }

    private func isVisible(_ problem: TargetOverview) -> Bool {
        if let name = problem.health?.name, name.kind != .rule {
            return bus == nil && name.region == access.call.region && access.shows(name, through: "busbar:GetMap")
        }
        guard ARN(problem.rule)?.region == access.call.region else { return false }
        if SubscriberARN(problem.rule) != nil {
            return bus == nil && access.allows("events:DescribeSubscriber", on: access.resource(problem.rule))
        }
        guard let place = BusAddress.rule(arn: problem.rule)?.bus else {
            return bus == nil && access.allows("scheduler:ListSchedules", on: access.call.anyResource)
        }
        return (bus ?? place.name) == place.name && isVisible(place) && showsTargets(of: problem.rule)
    }

    private func showsKey(of arn: String) -> Bool {
        if let place = BusAddress.rule(arn: arn)?.bus {
            return (bus ?? place.name) == place.name && isVisible(place) && showsTargets(of: arn)
        }
        let resource = access.resource(arn)
        if let place = BusAddress(arn: arn) {
            return (bus ?? place.name) == place.name && isVisible(place)
                && access.allows("events:DescribeEventBus", on: resource)
        }
        let readers = [
            "sqs": "sqs:GetQueueAttributes", "events": "events:DescribeArchive", "scheduler": "scheduler:GetSchedule",
            "logs": "logs:DescribeLogStreams",
        ]
        guard bus == nil, let action = readers[ARN(arn)?.service ?? ""] else { return false }
        return access.allows(action, on: resource)
    }

    private func showsTargets(of rule: String) -> Bool {
        access.allows("events:ListTargetsByRule", on: access.resource(rule))
    }

    private func json(of bus: BusAddress) -> JSONValue {
        let book = router.books[bus] ?? BusBook()
        var object = Workload(book).json
        object["name"] = .string(bus.name)
        object["arn"] = .string(bus.arn)
        object["rules"] = .integer(state.ruleCount(on: bus))
        object["unmatched"] = .integer(book.unmatched)
        object["subscriptions"] = .array(subscriptions(to: bus).map(JSONValue.string))
        let resource = router.resources.bus(bus).resource
        if access.allows("events:DescribeEventBus", on: resource) { object.put("policy", resource.policy) }
        return .object(object)
    }

    /// The first rules of other accounts that send to a bus with a role of this one.
    private func subscriptions(to bus: BusAddress) -> [String] {
        let arn: String = bus.arn
        return bindings.filter { $0.bus == arn }.prefix(Self.maximumSubscriptions).map(\.rule).filter {
            access.allows("events:DescribeRule", on: access.resource($0).forIdentityPolicies(of: account))
        }
    }

    private func json(of name: String, on bus: BusAddress) -> JSONValue? {
        guard let rule = try? state.existingRule(name, on: bus) else { return nil }
        let targets = showsTargets(of: bus.ruleARN(name)) ? rule.targets : []
        return .object([
            "name": .string(name), "bus": .string(bus.name), "arn": .string(bus.ruleARN(name)),
            "createdBy": .string(rule.createdBy.description),
            "isEnabled": .bool(rule.state != .disabled), "matched": .integer(activity.matches(of: name, on: bus)),
            "targets": .array(targets.map { .object(["id": .string($0.id), "arn": .string($0.arn)]) }),
        ])
    }
}
