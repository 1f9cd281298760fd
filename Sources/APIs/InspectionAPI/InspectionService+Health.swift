import AWSWire
import Authorization
import EventModel
import Explain
import Health
import Polling
import Queues
import Router
import SansIO

extension InspectionService {
    /// The actions that decide which records, and which of their figures, a caller sees.
    static let healthReaders: [DeclaredAction] =
        [
            .listRules, .listTargets, .init("scheduler:ListSchedules", on: []), .queue("GetQueueAttributes"),
            .init("lambda:GetFunction", on: ["function"]), .init("events:DescribeRule", on: ["rule"]),
            .describeSubscriber,
        ] + pollerReaders

    /// The records that one call checks against the policies.
    private static let maximumExamined: Int = 200

    var healthOperation: DeclaredOperation {
        let onBus: DeclaredAction = DeclaredAction("busbar:ListTargetHealth", on: ["event-bus"])
        let fields: [String] = ["rule", "target", "after", "limit"]
        return operation("ListTargetHealth", on: .account, fields: fields, asking: [onBus] + Self.healthReaders)
            .limited(calls: 8, bytes: 4 << 20).run(listHealth)
    }

    private func listHealth(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let rule: String? = input.string("rule", length: 1...1_600)
        let target: String? = input.string("target", length: 1...1_600)
        let after: String? = input.string("after", length: 1...8)
        let limit: Int = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        guard let start = Int(after ?? "0"), start >= 0 else {
            throw .validation("The field after must be the cursor of a response.")
        }
        guard [rule, target].allSatisfy({ $0.map { ARN($0) != nil } ?? true }) else {
            throw .validation("The fields rule and target must be ARNs.")
        }
        let query: HealthListings.Query = HealthListings.Query(
            region: TextKey(request.call.region),
            rule: rule.map { TextKey($0) },
            target: target.map { TextKey($0) }
        )
        if start > 0, let ordered = healthListings.statuses(for: query, of: request.address) {
            return page(ordered, from: min(start, ordered.count), limit: limit, request, respond: respond)
        }
        let health: HealthMonitor = explainer.health
        var found: [TargetStatus] = []
        router.clock.inPieces(health.names(of: request.address)[...], for: .account(request.address)) { name in
            guard name.region == request.call.region, rule.map({ TextKey($0) == TextKey(name.rule) }) ?? true,
                let status = health.status(of: name), target.map(status.leads) ?? true
            else { return }
            found.append(status)
        } then: { [self] in
            let ordered: [TargetStatus] = TargetStatus.State.allCases.flatMap { state in
                found.filter { $0.state == state }
            }
            healthListings.keep(ordered, for: query, of: request.address, on: router.clock)
            page(ordered, from: min(start, ordered.count), limit: limit, request, respond: respond)
        }
    }

    private func page(
        _ statuses: [TargetStatus],
        from start: Int,
        limit: Int,
        _ request: Call<AccountID>,
        respond: @escaping Respond
    ) {
        let access: CallerAccess = access(of: request)
        let health: HealthMonitor = explainer.health
        var shown: [TargetStatus] = []
        var next: Int = start
        router.clock.inPieces(statuses[start...].prefix(Self.maximumExamined), for: .account(request.address)) {
            status in
            guard shown.count < limit else { return }
            next += 1
            if access.shows(status.name, through: "busbar:ListTargetHealth") { shown.append(access.limiting(status)) }
        } then: { [router] in
            health.addingOldest(to: shown) { complete in
                access.viewer.render {
                    complete.map { JSONValue.object($0.json(for: access.viewer)) }
                } then: { targets in
                    let hidden: Int = next - start - shown.count
                    var output: JSONObject = [
                        "time": .integer(router.now.milliseconds), "total": .integer(statuses.count - hidden),
                        "targets": .array(targets),
                    ]
                    if next < statuses.count { output["cursor"] = .string(String(next)) }
                    // With a filter, this would tell which of the hidden targets is not fine.
                    let isFiltered: Bool = request.call.input["rule"] != nil || request.call.input["target"] != nil
                    if hidden > 0, !isFiltered { output["withheld"] = .integer(hidden) }
                    if health.isFull(request.address) { output["isCut"] = .bool(true) }
                    respond(.success(output))
                }
            }
        }
    }
}

extension TargetStatus {
    /// Whether the present or an earlier definition has this ARN.
    fileprivate func leads(to arn: String) -> Bool {
        ([condition.target] + former.map { $0.target }).contains { TextKey($0) == TextKey(arn) }
    }
}

extension CallerAccess {
    /// Whether the caller may know a target. `action` is that of the operation, which the policy of a bus can deny too.
    func shows(_ name: TargetName, through action: String) -> Bool {
        switch name.kind {
        case .rule:
            guard let bus = BusAddress.rule(arn: name.rule)?.bus else { return false }
            return lists(bus, through: action) && allows("events:ListTargetsByRule", on: resource(name.rule))
        case .source:
            let target: String? = explainer.health.status(of: name)?.condition.target
            return target.flatMap { BusAddress(arn: $0) }.map { lists($0, through: action) } ?? false
        case .schedule: return allows("scheduler:ListSchedules", on: call.anyResource)
        case .subscriber: return allows("events:DescribeSubscriber", on: resource(name.rule))
        case .reader:
            let subscriber: PolicyResource = resource(name.rule).forIdentityPolicies(of: call.caller.account)
            return allows("events:DescribeSubscriber", on: subscriber)
        case .function: return allows("lambda:GetFunction", on: resource(name.rule))
        case .pipe, .mapping: return explainer.pollers[name.rule].map(shows) ?? false
        case .subscription:
            // The owner's cell has already asked the policy of the bus.
            return allows("events:DescribeRule", on: resource(name.rule).forIdentityPolicies(of: call.caller.account))
        }
    }

    private func lists(_ bus: BusAddress, through action: String) -> Bool {
        let resource: PolicyResource = router.resources.bus(bus).resource
        return allows(action, on: resource) && allows("events:ListRules", on: resource)
    }

    /// A status without the sizes of queues that the caller may not know.
    func limiting(_ status: TargetStatus) -> TargetStatus {
        guard status.name.kind != .subscription else { return status }
        var limited: TargetStatus = status
        limited.condition.letters.removeAll { !allows("sqs:GetQueueAttributes", on: resource($0.queue)) }
        if let queue = explainer.pollers[status.name.rule]?.definition.queue,
            !allows("sqs:GetQueueAttributes", on: resource(queue.description))
        {
            limited.condition.waiting = 0
        }
        return limited
    }
}
