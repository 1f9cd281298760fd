import AWSWire
import AccessPolicy
import Authorization
import EventModel
import EventPattern
import KeyManagement
import Router
import SansIO
import Schedules

/// Operations on rules (spec: control §4.2).
extension EventService {
    typealias RuleAddress = (name: String, bus: BusAddress)

    var ruleOperations: [DeclaredOperation] {
        let put: AuditMembers = "Name ScheduleExpression EventPattern State Description RoleArn Tags EventBusName"
        let state: AuditRule = .change("Name EventBusName")
        let ignored = [
            IgnoredField("RoleArn", "deliveries use only the RoleArn of their target"),
            IgnoredField("State", "the rule matches the same events as an ENABLED one") { value, _ in
                value.string == Rule.State.enabledWithAllManagementEvents.rawValue
            },
        ]
        return [
            AWSOperation("PutRule", on: rule(), audit: .change(put)) { [self] in RuleFields(&$0, catalog.state.quotas) }
                .costlyConditions(Self.patternKeys) {
                    Self.conditions(of: $0.fields.pattern, work: $0.call.work)
                }
                .validating { request throws(AWSError) in
                    try Self.checkPause(in: request.fields.tags.tags, isOfRule: true)
                    try Self.checkOrder(in: request.fields.tags.tags, isOfRule: true)
                    try Self.checkWhenFull(in: request.fields.tags.tags, isOfRule: true)
                    try Self.requireOwner(forTags: request.fields.tags.tags.map(\.key), of: request)
                }
                .tagging(as: "events:TagResource") { $0.fields.tags }
                .passing(roleUser) { [self] request in
                    let former: String? = catalog.state.rule(request.address.name, on: request.address.bus)?.roleARN
                    return isPassed(request.fields.role, replacing: former, by: request) ? [request.fields.role] : []
                }
                .checking(CausedAction.ofTargets) { [self] request throws(AWSError) in
                    try checkTargets(of: request, becoming: request.fields.state) {
                        $0.pattern = request.fields.pattern
                        $0.schedule = request.fields.schedule
                    }
                }
                .inCallerCell(checkRoles).ignoring(ignored).run(putRule),
            AWSOperation("DeleteRule", on: rule(), audit: .change("Name EventBusName Force")) { $0.bool("Force") }
                .run { [self] request, answer in
                    let ((name, bus), isForced) = (request.address, request.fields ?? false)
                    catalog.deleteRule(name, on: bus, isForced: isForced) { answer($0.emptyAnswer) }
                },
            AWSOperation("EnableRule", on: rule(), audit: state)
                .checking(.passRole, CausedAction.ofTargets) { [self] request throws(AWSError) in
                    try checkTargets(of: request, becoming: .enabled) { _ in }
                }
                .inCallerCell { [self] request, send, respond throws(AWSError) in
                    try checkBoundRoles(of: request) { [CausedEvents(isFromRule: true)] }
                    send(nil, respond)
                }
                .run { self.set(.enabled, of: $0, $1) },
            AWSOperation("DisableRule", on: rule(), audit: state).run { self.set(.disabled, of: $0, $1) },
            AWSOperation("DescribeRule", on: rule(), audit: .read).returning(describeRule),
            AWSOperation("ListRules", on: anyBus(), audit: .read) { input throws(AWSError) in
                (input.string("NamePrefix", length: 1...64, pattern: .name), try Page(&input))
            }
            .returning(listRules),
            AWSOperation("ListRuleNamesByTarget", on: anyBus(), audit: .read) { input throws(AWSError) in
                (input.string("TargetArn", required: true, length: 1...1_600) ?? "", try Page(&input))
            }
            .returning(listRuleNames),
        ]
    }

    static let ruleKeys: [String] = ["events:creatorAccount", "events:ManagedBy"]

    /// The rule that a field and `EventBusName` name.
    func rule(_ field: String = "Name") -> Resolver<RuleAddress> {
        Resolver(["rule"], keys: Self.ruleKeys) { input in
            let name = input.string(field, required: true, length: 1...64, pattern: .name) ?? ""
            return (rule: name, bus: input.string("EventBusName", length: 1...1_600, pattern: .busNameOrARN))
        } resolve: { [self] name, call throws(AWSError) in
            resources.rule(name.rule, on: try bus(name.bus, call).address, caller: call.caller.account)
        }
    }

    var roleUser: RoleUser<RuleAddress> {
        RoleUser("events.amazonaws.com", resolve: resources.role) {
            ($0.bus.ruleARN($0.name), $0.bus.ruleARN($0.name))
        } refusal: { role, reason in
            Self.refusal(ofRole: role, reason)
        }
    }

    static func refusal(ofRole role: String, _ reason: String?) -> AWSError {
        .validation(reason ?? "Provided role '\(role)' cannot be assumed by principal 'events.amazonaws.com'.")
    }

    /// The part of PutRule in the cell of a caller from another account.
    private func checkRoles(
        _ request: Request<RuleAddress, RuleFields>,
        send: @escaping ForeignAccess.Send,
        respond: @escaping Respond
    ) throws(AWSError) {
        if let role = request.fields.role, isLent(role, by: request) { try checkLending(role, by: request) }
        if request.fields.state != .disabled {
            var rule: Rule = Rule(name: request.address.name, createdBy: request.call.caller.account)
            rule.pattern = request.fields.pattern
            rule.schedule = request.fields.schedule
            try checkBoundRoles(of: request) { rule.causedEvents(work: request.call.work) }
        }
        send(nil, respond)
    }

    /// Checks a caller who lets a rule deliver other events than before.
    private func checkTargets<Fields>(
        of request: Request<RuleAddress, Fields>,
        becoming state: Rule.State,
        change: (inout Rule) -> Void
    ) throws(AWSError) {
        guard state != .disabled, let rule = try? existingRule(request.address) else { return }
        var changed: Rule = rule
        change(&changed)
        let keepsPattern: Bool = (rule.pattern ?? "").utf8.elementsEqual((changed.pattern ?? "").utf8)
        let keepsSchedule: Bool = (rule.schedule ?? "") == (changed.schedule ?? "")
        guard rule.state == .disabled || !keepsPattern || !keepsSchedule else { return }
        let (access, bus) = (request.access, request.address.bus)
        if !rule.targets.isEmpty { try checkDecrypting(bus.keyed, on: bus, access) }
        // The owner of the bus decides what other accounts may do to its rules.
        guard request.call.caller.account == bus.account else { return }
        // The change voids the targets that have roles of other accounts.
        for target in rule.targets where target.subscription == nil {
            guard let role = target.definition["RoleArn"]?.string.flatMap({ resources.role($0, in: bus.region) }) else {
                try TargetAuthority(request, for: changed, in: router)?.checkWidening(of: target)
                continue
            }
            // Only a caller with full rights can pass a placeholder, so a Deny of that tells nothing.
            let isReal = router.decider.role(role.address.description) != nil
            try access.requireUse(
                of: role.resource,
                by: ServicePrincipal.events,
                for: request.resource.arn,
                checksPassing: isReal
            ) {
                () throws(AWSError) in
                guard let action = router.targets.kinds.deliveryAction(to: target.arn) else { return }
                let resource = resources.resource(named: target.arn, caller: bus.account, region: bus.region)
                var own: PolicyResource = resource.forIdentityPolicies(of: bus.account)
                own.isInRemoteCell = router.isInAnotherCell(target.arn)
                var delivery: CausedAction = CausedAction(action, on: own, for: request.resource.arn)
                if action == Initiator.action { delivery.events = changed.causedEvents(work: access.work) }
                try access.requireCausing(delivery.usingKey(to: .send, in: router.keys))
            }
        }
    }

    /// The condition keys of a pattern (spec: control §8.7).
    static let patternKeys: [String] = ConditionKey.patternPaths.map { "events:\($0)" }

    static func conditions(of pattern: String?, work: WorkBudget) -> ConditionValues {
        // If the budget runs out here, the policies refuse the call.
        guard let pattern, let parsed = try? Pattern.parse(pattern, mode: .stored, work: work) else { return [] }
        return ConditionKey.patternPaths.map { ("events:\($0)", parsed.literalStrings(at: $0)) }.filter {
            !$0.values.isEmpty
        }
    }

    private func putRule(_ request: Request<RuleAddress, RuleFields>, _ answer: @escaping Respond) throws(AWSError) {
        let ((name, address), fields) = (request.address, request.fields)
        try Self.checkSchedule(fields.schedule, fields.state, isDefaultBus: address.name == BusAddress.defaultName)
        var rule = Rule(name: name, createdBy: request.call.caller.account)
        rule.pattern = fields.pattern.flatMap { $0.isEmpty ? nil : $0 }
        rule.schedule = fields.schedule.flatMap { $0.isEmpty ? nil : $0 }
        if rule.pattern == nil, rule.schedule == nil {
            throw .validation("Parameter(s) EventPattern or ScheduleExpression must be specified.")
        }
        if let pattern = rule.pattern, !rule.pattern.hasSameTexts(as: catalog.state.rule(name, on: address)?.pattern) {
            try Self.checkPattern(pattern, work: request.call.work)
        }
        (rule.state, rule.description, rule.roleARN) = (fields.state, fields.description, fields.role)
        rule.tags = fields.tags.tags
        catalog.putRule(rule, on: address, onlyIfNew: fields.onlyIfNew) { [router] result in
            router.targets.retireUnused()
            answer(result.answer { _ in ["RuleArn": .string(address.ruleARN(name))] })
        }
    }

    /// Checks the schedule of a rule (spec: patterns §8.1).
    static func checkSchedule(_ text: String?, _ state: Rule.State, isDefaultBus: Bool) throws(AWSError) {
        guard let text, !(text.isEmpty && isDefaultBus) else { return }
        do throws(ScheduleError) {
            _ = try ScheduleExpression(text, dialect: .rule, onDefaultBus: isDefaultBus)
        } catch {
            var refusal = AWSError.validation(error.message(expression: text, dialect: .rule))
            refusal.reason = error.description
            throw refusal
        }
        if state == .enabledWithAllManagementEvents {
            throw .validation("A rule with a ScheduleExpression cannot have the state \(state.rawValue).")
        }
    }

    @discardableResult static func checkPattern(_ text: String, work: WorkBudget) throws(AWSError) -> Pattern {
        do throws(PatternError) {
            return try Pattern.parse(text, mode: .new, work: work)
        } catch {
            throw AWSError(.invalidEventPattern, error.message)
        }
    }

    private func set(_ state: Rule.State, of request: Request<RuleAddress, Void>, _ answer: @escaping Respond) {
        let (address, editor): (RuleAddress, AccountID) = (request.address, request.call.caller.account)
        catalog.updateRule(address.name, on: address.bus, by: editor, usesReserve: state == .disabled) { rule in
            var rule = rule
            rule.state = state
            return rule
        } completion: { [router] result in
            router.targets.retireUnused()
            answer(result.emptyAnswer)
        }
    }

    func existingRule(_ address: RuleAddress) throws(AWSError) -> Rule {
        try asking { () throws(CatalogError) in try catalog.state.existingRule(address.name, on: address.bus) }
    }

    private func describeRule(_ request: Request<RuleAddress, Void>) throws(AWSError) -> JSONObject? {
        let rule = try existingRule(request.address)
        var output = rule.summary(on: request.address.bus)
        output.put("CreatedBy", rule.createdBy.description)
        return output
    }

    private func listRules(_ request: Request<BusAddress, (String?, Page)>) throws(AWSError) -> JSONObject? {
        let (address, (prefix, page)) = (request.address, request.fields)
        _ = try asking { () throws(CatalogError) in try catalog.state.existingBus(address) }
        return page.output("Rules", catalog.state.ruleNames(on: address), prefix: prefix) { name in
            try? catalog.state.existingRule(name, on: address).summary(on: address)
        }
    }

    private func listRuleNames(_ request: Request<BusAddress, (String, Page)>) throws(AWSError) -> JSONObject? {
        let (address, (target, page)) = (request.address, request.fields)
        _ = try asking { () throws(CatalogError) in try catalog.state.existingBus(address) }
        let (names, last) = page.cut(catalog.state.ruleNames(on: address, withTarget: target), item: JSONValue.string)
        return page.output("RuleNames", names, continuingAfter: last)
    }
}

/// The fields of PutRule besides the names.
struct RuleFields {
    let pattern: String?
    let schedule: String?
    let state: Rule.State
    let description: String?
    let role: String?
    let tags: TagList
    /// Not a field of AWS, whose PutRule always overwrites.
    let onlyIfNew: Bool

    init(_ input: inout ConstraintChecker, _ quotas: Quotas) {
        pattern = input.string("EventPattern", length: 0...quotas.eventPatternCharacters)
        schedule = input.string("ScheduleExpression", length: 0...256)
        let states = ["ENABLED", "DISABLED", "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"]
        state = input.string("State", oneOf: states).flatMap(Rule.State.init(rawValue:)) ?? .enabled
        description = input.string("Description", length: 0...512)
        role = input.string("RoleArn", length: 1...1_600)
        tags = EventService.tags.read(&input)
        onlyIfNew = input.bool("OnlyIfNew") == true
    }
}

extension Rule {
    /// The members that describing and listing share; listing leaves the creator out (spec: control §4.2).
    fileprivate func summary(on address: BusAddress) -> JSONObject {
        var output: JSONObject = ["Name": .string(name), "Arn": .string(address.ruleARN(name))]
        output.put("EventPattern", pattern)
        output.put("ScheduleExpression", schedule)
        output.put("State", state.rawValue)
        output.put("Description", description)
        output.put("RoleArn", roleARN)
        output.put("ManagedBy", managedBy)
        output.put("EventBusName", address.name)
        return output
    }
}
