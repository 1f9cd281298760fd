import AWSWire
import Accounting
import Authorization
import EventModel
import Explain
import KeyManagement
import Metrics
import Polling
import Router
import SansIO

extension InspectionService {
    var mapOperation: DeclaredOperation {
        let readers: [DeclaredAction] = [
            .init("busbar:GetMap", on: ["event-bus"]), .listRules, .listTargets, .describeBus, .describeArchive,
            .getSchedule, .init("scheduler:ListSchedules", on: []), .queue("GetQueueAttributes"),
        ]
        return operation("GetMap", on: .account, fields: ["bus", "limit"], asking: readers + Self.pollerReaders).run(
            getMap
        )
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
                let map = TenantMap(access: access(of: request), bus: bus, overview: overview, activity: activity)
                respond(.success(map.json(limit: limit)))
            }
        }
    }
}

/// The buses and rules of an account in one region that matter most: those that fail, then the busiest, then the first by name.
private struct TenantMap {
    let access: CallerAccess
    /// The only bus to show; nil for all.
    let bus: String?
    let overview: Overview
    let activity: RuleActivity

    private static let maximumBuses: Int = 100
    private static let maximumPaused: Int = 100
    private var router: EventRouter { access.router }
    private var state: CatalogState { router.catalog.state }

    func json(limit: Int) -> JSONObject {
        let problems = overview.targets.filter(isVisible)
        let urgent =
            problems.compactMap { BusAddress.rule(arn: $0.rule) }
            + activity.busiest.map { (bus: address($0.bus), rule: $0.name) }
        let names = bus.map { [$0] } ?? state.busNames(of: access.call.caller.account, region: access.call.region)
        var seen: Set<String> = []
        let buses = (urgent.map(\.bus) + names.prefix(Self.maximumBuses).map(address))
            .filter { seen.insert($0.arn).inserted }.prefix(Self.maximumBuses).filter(isVisible)
        var candidates = urgent.filter { buses.contains($0.bus) }
        for bus in buses where candidates.count < urgent.count + limit {
            candidates += state.ruleNames(on: bus).prefix(limit).map { (bus: bus, rule: $0) }
        }
        let rules = candidates.filter { seen.insert($0.bus.ruleARN($0.rule)).inserted }.prefix(limit)
        let paused = router.keys.pausedResources(of: access.call.caller.account, in: access.call.region)
        let shown = paused.prefix(Self.maximumPaused).filter { showsKey(of: $0.arn) }.map { one -> JSONValue in
            .object(["resource": .string(one.arn), "key": .string(one.key), "reason": .string(one.reason)])
        }
        let hasMore = overview.otherTargets > 0 || problems.count < overview.targets.count || shown.count < paused.count
        let (account, region) = (access.call.caller.account, access.call.region)
        let pollers =
            bus == nil ? access.explainer.pollers.mostUrgent(limit, of: account, in: region) : (first: [], others: 0)
        return [
            "time": .integer(router.now.milliseconds), "countedSince": .integer(activity.since.milliseconds),
            "buses": .array(buses.map { json(of: $0) }), "hasMoreBuses": .bool(names.count > Self.maximumBuses),
            "rules": .array(rules.compactMap { json(of: $0.rule, on: $0.bus) }),
            "hasMoreProblems": .bool(hasMore), "paused": .array(shown),
            "problems": .array(problems.map { json(ofProblem: $0) }),
            "pollers": .array(pollers.first.filter(access.shows).map { $0.visibleJSON(for: access.viewer) }),
            "hasMorePollers": .bool(pollers.others > 0), "usage": .object(router.ledger.cost(of: account).json),
        ]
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
        guard ARN(problem.rule)?.region == access.call.region else { return false }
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
        ]
        guard bus == nil, let action = readers[ARN(arn)?.service ?? ""] else { return false }
        return access.allows(action, on: resource)
    }

    private func showsTargets(of rule: String) -> Bool {
        access.allows("events:ListTargetsByRule", on: access.resource(rule))
    }

    private func json(ofProblem problem: TargetOverview) -> JSONValue {
        var shown: TargetOverview = problem
        // The input of a schedule is no event of a bus.
        if let trouble = problem.trouble, let bus = BusAddress.rule(arn: problem.rule)?.bus {
            shown.trouble?.failure = access.viewer.visible(trouble.failure, from: bus)
        }
        return .object(shown.json(router))
    }

    private func json(of bus: BusAddress) -> JSONValue {
        let book = router.books[bus] ?? BusBook()
        var object = Workload(book).json
        object["name"] = .string(bus.name)
        object["arn"] = .string(bus.arn)
        object["rules"] = .integer(state.ruleCount(on: bus))
        object["unmatched"] = .integer(book.unmatched)
        let resource = router.resources.bus(bus).resource
        if access.allows("events:DescribeEventBus", on: resource) { object.put("policy", resource.policy) }
        return .object(object)
    }

    private func json(of name: String, on bus: BusAddress) -> JSONValue? {
        guard let rule = try? state.existingRule(name, on: bus) else { return nil }
        let targets = showsTargets(of: bus.ruleARN(name)) ? rule.targets : []
        return .object([
            "name": .string(name), "bus": .string(bus.name), "arn": .string(bus.ruleARN(name)),
            "isEnabled": .bool(rule.state != .disabled), "matched": .integer(activity.matches(of: name, on: bus)),
            "targets": .array(targets.map { .object(["id": .string($0.id), "arn": .string($0.arn)]) }),
        ])
    }
}
