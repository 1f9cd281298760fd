import AWSWire
import Authorization
import Delivery
import EventModel
import Explain
import Health
import Router
import SansIO
import ServiceHosting
import ServiceKit
import StorePorts

/// Rules that an account keeps on a bus of another, as the owner and the subscriber see them (decision 77).
extension InspectionService {
    typealias RuleAddress = (name: String, bus: BusAddress)

    private static let paging: PageDialect = PageDialect {
        $0.limitField = "limit"
        $0.tokenField = "after"
        $0.tokenLength = 1...8_192
        $0.nextField = "cursor"
        $0.maximumScanned = 200
    }

    var subscriptionOperations: [DeclaredOperation] {
        let bus: Resolver<BusAddress> = Resolver(["event-bus"]) { (input: inout ConstraintChecker) -> String in
            input.string("bus", length: 1...256, pattern: .busName) ?? BusAddress.defaultName
        } resolve: { [router] name, call in
            router.resources.bus(BusAddress(region: call.region, account: call.caller.account, name: name))
        }
        let described: AWSOperation<RuleAddress, Void> = onSubscription("DescribeSubscription", .read, fields: [])
        return [
            operation(
                "ListSubscribers",
                on: bus,
                fields: ["bus", "limit", "after"],
                asking: [.listTargets, .queue("GetQueueAttributes")]
            )
            .requiring("events:ListRules", on: "event-bus") { $0.resource }.returning(listSubscribers),
            operation("ListRoleBindings", on: .account, fields: ["limit", "after"]).returning(listBindings),
            operation("DeleteRoleBindings", .change("rule"), on: .account, fields: ["rule"]).run(deleteBindings),
            described.inCallerCell(addBindings).returning { [self] request throws(AWSError) in
                let rule: Rule = try subscribedRule(of: request)
                let targets: [JSONValue] = Self.targets(of: rule, in: request.call.caller.account).map {
                    let bus: BusAddress = request.address.bus
                    let health: TargetStatus? = healthName(of: $0).flatMap(explainer.health.subscriberStatus)
                    return .object(describe($0, health, of: rule, on: bus, work: request.call.work))
                }
                var output: JSONObject = ["rule": .string(request.resource.arn), "targets": .array(targets)]
                output.put("pattern", rule.pattern)
                return output
            },
        ]
    }

    /// An operation of a subscriber on its rule. The policy of the bus need not know Busbar's own action, but its Deny holds.
    ///
    /// The step in the caller's cell must call ``requireOwnAction(_:of:)``.
    func onSubscription(_ name: String, _ audit: AuditRule, fields: [String]) -> AWSOperation<RuleAddress, Void> {
        let keys: [String] = ["events:creatorAccount", "events:ManagedBy"]
        let rule: Resolver<RuleAddress> = Resolver(["rule"], keys: keys, field: "rule", length: 1...1_600) {
            [router] text, call throws(AWSError) in
            let address: RuleAddress = try Self.rule(text)
            return router.resources.rule(address.name, on: address.bus, caller: call.caller.account)
        }
        return AWSOperation(name, action: "events:DescribeRule", on: rule, audit: audit)
            .requiring("busbar:\(name)", on: "rule", needsAllow: false) { $0.resource }
            .checking { request throws(AWSError) in
                try Self.refuseUnknownFields(of: request.call.input, known: ["rule"] + fields)
            }
    }

    func requireOwnAction(_ name: String, of request: Call<RuleAddress>) throws(AWSError) {
        var rule: PolicyResource = request.resource.forIdentityPolicies(of: request.call.caller.account)
        rule.isInRemoteCell = router.context.isRemote(request.resource.account)
        try request.access.require("busbar:\(name)", on: rule)
    }

    /// The rule of a call, if the caller's account has created it or subscribes with one of its targets.
    func subscribedRule(of request: Call<RuleAddress>) throws(AWSError) -> Rule {
        let account: AccountID = request.call.caller.account
        guard request.address.bus.account != account else {
            throw .validation("The rule is on a bus of your own account. Use `busbar map` and `busbar dlq list`.")
        }
        guard let rule = router.catalog.state.rule(request.address.name, on: request.address.bus),
            rule.createdBy == account || rule.targets.contains(where: { $0.subscription?.account == account })
        else { throw AWSError(.resourceNotFound, "Account \(account) has no rule \(request.resource.arn).") }
        return rule
    }

    /// The targets that are buses of an account, unless they have a role of another.
    static func targets(of rule: Rule, in account: AccountID) -> [Target] {
        rule.targets.filter { isWay(of: account, to: $0.arn, role: $0.definition["RoleArn"]?.string) }
    }

    static func isWay(of account: AccountID, to target: String, role: String?) -> Bool {
        BusAddress(arn: target)?.account == account && (role == nil || Subscription.isRole(role, of: account))
    }

    private static func rule(_ text: String) throws(AWSError) -> RuleAddress {
        guard case .rule(let name, let bus)? = TaggedResource(arn: text) else {
            throw .validation("The field rule must be the ARN of a rule.")
        }
        return (name, bus)
    }

    private func healthName(of target: Target) -> TargetName? {
        router.catalog.state.revision(target.key).map { TargetName($0) }
    }

    private func describe(
        _ target: Target,
        _ health: TargetStatus?,
        of rule: Rule,
        on bus: BusAddress,
        work: WorkBudget
    ) -> JSONObject {
        var output: JSONObject = [
            "id": .string(target.id), "target": .string(target.arn),
            "state": rule.state == .disabled ? "disabled" : "active",
            "waiting": .integer(router.targets.waiting(forSubscriber: target.key)),
        ]
        output["role"] = target.definition["RoleArn"]
        output["deadLetterQueue"] = target.definition["DeadLetterConfig"]?.object?["Arn"]
        addBacklog(of: target, to: &output)
        if let subscription = router.catalog.state.subscription(of: target, rule: rule.name, on: bus),
            !subscription.isPresumed
        {
            output["principal"] = .string(subscription.principal)
        }
        if let refusal = router.context.subscriptions.refusal(of: target, rule: rule.name, on: bus, work: work) {
            output["state"] = .string(refusal.fault.rawValue)
            output["reason"] = .string(refusal.text)
            output["guardrail"] = refusal.guardrail.map(JSONValue.string)
        } else if let time = router.catalog.matcher(bus)?.lastMatch(of: rule.name) {
            output["lastMatch"] = .integer(router.clock.wallTime(of: time).milliseconds)
        }
        output["brokenFields"] = health?.condition.brokenFields.json
        if let outage = health?.condition.outage, !outage.isOver, !outage.isPaused {
            output["failure"] = .object([
                "reason": .string(outage.code), "message": .string(outage.message.withoutQuotes),
                "count": .integer(outage.failures), "time": .integer(outage.failedAt.milliseconds),
            ])
        }
        output["health"] = health.map { .object($0.json(for: nil)) }
        return output
    }

    /// Adds what happens to the backlog of a target when it is in the way, and what has been lost.
    private func addBacklog(of target: Target, to output: inout JSONObject) {
        guard let prepared = router.targets.ruleTarget(target.key) else { return }
        output["whenFull"] = .string(router.targets.whenFull(of: prepared).rawValue)
        output["laggingSince"] = router.targets.delivery.laggingSince(target.key).map {
            .integer(router.clock.wallTime(of: $0).milliseconds)
        }
        guard let receiver = AccountID(owning: target.arn) else { return }
        let rule: String = prepared.revision.ruleARN
        let periods: [MissingPeriod] = router.keptLetters.missing.periods(
            ofRule: rule,
            of: prepared.account,
            to: receiver
        )
        if !periods.isEmpty { output["missing"] = .array(periods.map { $0.json }) }
    }

    /// Only the caller's cell knows whether a target has its binding.
    private func addBindings(
        _ request: Call<RuleAddress>,
        send: @escaping ForeignAccess.Send,
        respond: @escaping Respond
    )
        throws(AWSError)
    {
        try requireOwnAction("DescribeSubscription", of: request)
        send(nil) { [self] result in
            guard case .success(var output?) = result else { return respond(result) }
            let targets: [JSONObject] = output["targets"]?.array?.compactMap(\.object) ?? []
            output["targets"] = .array(
                targets.map { .object(markIfPaused(markIfUnbound($0, of: request), of: request)) }
            )
            respond(.success(output))
        }
    }

    /// A subscription is paused behind its target, by the rules of the subscriber's own bus.
    private func markIfPaused(_ target: JSONObject, of request: Call<RuleAddress>) -> JSONObject {
        guard let bus = target["target"]?.string.flatMap({ BusAddress(arn: $0) }),
            bus.account == request.call.caller.account, router.catalog.state.pausedRules.hasRules(on: bus)
        else { return target }
        var marked: JSONObject = target
        marked["paused"] = .integer(router.targets.pausedDeliveries(of: bus.account)[bus] ?? 0)
        return marked
    }

    private func markIfUnbound(_ target: JSONObject, of request: Call<RuleAddress>) -> JSONObject {
        guard target["state"] == "active", let role = target["role"], let bus = target["target"],
            let binding = RoleBinding(
                ["RoleArn": role, "Arn": bus],
                rule: request.address.name,
                on: request.address.bus
            ),
            !router.context.roleBindings.contains(binding, of: request.call.caller.account)
        else { return target }
        var marked: JSONObject = target
        marked["state"] = .string(SubscriptionFault.unbound.rawValue)
        marked["reason"] = .string("\(SubscriptionFault.unbound.opening): put the target again.")
        return marked
    }

    /// The owner's cell learns of a missing binding only from a refused delivery.
    private static func wasRefusedAsUnbound(_ health: TargetStatus?) -> Bool {
        guard let outage = health?.condition.outage, !outage.isOver else { return false }
        return SubscriptionFault(message: outage.message.withoutQuotes) == .unbound
    }

    private func listSubscribers(_ request: Call<BusAddress>) throws(AWSError) -> JSONObject? {
        let bus: BusAddress = request.address
        let state: CatalogState = router.catalog.state
        let page: Page = try Self.page(of: request.call)
        guard state.bus(bus) != nil else { throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.") }
        return page.output("rules", state.ruleNames(on: bus)) { name in
            guard let rule = state.rule(name, on: bus) else { return nil }
            let targets: [Target] = rule.targets.filter {
                rule.createdBy != bus.account || router.targets.subscriber(of: $0.key) != nil || $0.author != nil
            }
            let resource: PolicyResource = router.resources.rule(name, on: bus, caller: bus.account).resource
            guard rule.createdBy != bus.account || !targets.isEmpty,
                request.access.refusal(of: "events:ListTargetsByRule", on: resource) == nil
            else { return nil }
            let described: [JSONValue] = targets.map { target in
                let health: TargetStatus? = healthName(of: target).flatMap(explainer.health.status)
                    .map(access(of: request).limiting)
                var output: JSONObject = describe(target, health, of: rule, on: bus, work: request.call.work)
                if output["state"] == "active", Self.wasRefusedAsUnbound(health) {
                    output["state"] = .string(SubscriptionFault.unbound.rawValue)
                }
                let creator: AccountID? = rule.createdBy == bus.account ? nil : rule.createdBy
                let author: AccountID? = state.subscription(of: target, rule: name, on: bus)?.account
                let account: AccountID? = author ?? creator ?? AccountID(owning: target.arn)
                output["account"] = account.map { .string($0.description) }
                return .object(output)
            }
            return [
                "rule": .string(resource.arn), "createdBy": .string(rule.createdBy.description),
                "targets": .array(described),
            ]
        }
    }

    private func listBindings(_ request: Call<AccountID>) throws(AWSError) -> JSONObject? {
        let table: ResourceTable<RoleBinding> = router.context.roleBindings.table
        return try Self.page(of: request.call).output("bindings", table.names(of: request.address)) {
            table[table.key($0, of: request.address)]?.object
        }
    }

    private func deleteBindings(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let text: String = input.string("rule", required: true, length: 1...1_600) ?? ""
        try input.finish()
        let rule: RuleAddress = try Self.rule(text)
        router.bindings.revoke(rule: rule.bus.ruleARN(rule.name), of: request.address) { result in
            switch result {
            case .success(let count): respond(.success(["deleted": .integer(count)]))
            case .failure(let error): respond(.failure(AWSError(error)))
            }
        }
    }

    private static func page(of call: APICall) throws(AWSError) -> Page {
        var input: ConstraintChecker = ConstraintChecker(call.input)
        let page: Page = try Page(&input, paging)
        try input.finish()
        return page
    }
}
