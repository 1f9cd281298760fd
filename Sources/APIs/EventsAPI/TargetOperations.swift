import AWSWire
import Authorization
import EventModel
import Router
import SansIO

/// Operations on targets (spec: control §4.3, patterns §4.7).
extension EventService {
    typealias NewTargets = Request<RuleAddress, [JSONObject]>

    private static let auditedTargets: AuditMembers = """
        Rule EventBusName Targets.Id Targets.Arn Targets.RoleArn -Targets.Input Targets.InputPath \
        -Targets.InputTransformer -Targets.HttpParameters Targets.SqsParameters Targets.KinesisParameters \
        Targets.DeadLetterConfig Targets.RetryPolicy
        """
    private static let ignoredParameters: [IgnoredField] =
        [
            .targetParameters("Targets.HttpParameters") { $0.resource.hasPrefix("api-destination/") },
            .targetParameters("Targets.KinesisParameters") { $0.service == "kinesis" },
            .targetParameters("Targets.SqsParameters") { $0.service == "sqs" || $0.service == "sns" },
        ]
        + TargetConstraints.unusedParameters.map { .targetParameters("Targets.\($0)") }

    var targetOperations: [DeclaredOperation] {
        let key = "events:TargetArn"
        let names = { [self] (request: NewTargets) in
            resources.targetNames(request.fields.compactMap { $0["Arn"]?.string }, caller: request.call.caller.account)
        }
        return [
            AWSOperation("PutTargets", on: rule("Rule"), audit: .change(Self.auditedTargets)) { input -> [JSONObject] in
                let elements = input.list("Targets", required: true, length: 1...100) ?? []
                input.objects(elements[...], of: "Targets", read: TargetConstraints.check)
                return elements.compactMap(\.object)
            }
            .conditions([key], aliases: { [(key, names($0).aliases)] }, { [(key, names($0).arns)] })
            .checking(step: checkDefinitions)
            .passing(roleUser) { [self] request in
                let stored: [Target] =
                    router.catalog.state.rule(request.address.name, on: request.address.bus)?.targets ?? []
                return request.fields.map { definition -> String? in
                    let role: String? = definition["RoleArn"]?.string
                    let former: String? = stored.first { $0.id == definition["Id"]?.string }?.definition["RoleArn"]?
                        .string
                    return isPassed(role, replacing: former, by: request) ? role : nil
                }
            }
            .checking(CausedAction.ofTargets) { [self] request throws(AWSError) in
                let authority: TargetAuthority? = TargetAuthority(
                    request,
                    for: try existingRule(request.address),
                    in: router
                )
                for definition in request.fields { try authority?.check(definition) }
            }
            .checking(DeclaredAction("events:PutEvents", on: ["event-bus"]), step: checkForeignCaller)
            .checking { [self] request throws(AWSError) in
                try checkDecrypting(request.address.bus.keyed, on: request.address.bus, request.access)
            }
            .inCallerCell(bindRoles).ignoring(Self.ignoredParameters).run(putTargets),
            AWSOperation("RemoveTargets", on: rule("Rule"), audit: .change("Rule EventBusName Ids Force")) {
                ($0.strings("Ids", required: true, length: 1...100, element: 1...64) ?? [], $0.bool("Force") ?? false)
            }
            .inCallerCell { [self] in reviewBindings(after: $0, send: $1, respond: $2) }.run(removeTargets),
            AWSOperation("ListTargetsByRule", on: rule("Rule"), audit: .read) { input throws(AWSError) in
                try Page(&input)
            }
            .returning { [self] request throws(AWSError) in
                let targets = try existingRule(request.address).targets
                return request.fields.output("Targets", targets, by: \.id) { .object($0.definition) }
            },
        ]
    }

    private func checkDefinitions(_ request: NewTargets) throws(AWSError) {
        _ = try existingRule(request.address)
        for definition in request.fields {
            let (id, arn) = (definition["Id"]?.string ?? "", definition["Arn"]?.string ?? "")
            try TargetRules.check(definition, id: id, arn: arn, bus: request.address.bus, router: router)
        }
    }

    private func putTargets(_ request: NewTargets, _ answer: @escaping Respond) throws(AWSError) {
        let (name, bus) = request.address
        let caller: Caller = request.call.caller
        let subscriber: Subscription? =
            caller.account == bus.account ? nil : router.context.subscriptions.subscription(by: caller.subject)
        let targets = request.fields.map { (id: $0["Id"]?.string ?? "", arn: $0["Arn"]?.string ?? "", definition: $0) }
        var refusal: AWSError?
        router.clock.inPieces(targets[...], for: .account(request.call.caller.account)) { [self] target in
            let role: String? = target.definition["RoleArn"]?.string
            guard refusal == nil, !isLent(role, by: request) else { return }
            do throws(AWSError) {
                try checkBusTarget(target.arn, role: role, bus: bus, rule: name, call: request.call)
            } catch {
                refusal = error
            }
        } then: { [router] in
            if let refusal { return answer(.failure(refusal)) }
            router.putTargets(targets, rule: name, on: bus, by: subscriber) {
                answer($0.answer { _ in JSONObject.nothingFailed })
            }
        }
    }

    /// A caller from another account may attach nothing but buses (spec: patterns §6.2), and only buses that would take its
    /// own events: the rule's owner must not deliver for it where it may not go itself. Each delivery checks that again.
    private func checkForeignCaller(_ request: NewTargets) throws(AWSError) {
        for definition in request.fields where request.address.bus.account != request.call.caller.account {
            guard let destination = BusAddress(arn: definition["Arn"]?.string ?? "") else {
                throw .validation("Only EventBus targets are allowed on cross-account PutTargets calls.")
            }
            try checkForeignDeadLetters(of: definition, by: request)
            if isLent(definition["RoleArn"]?.string, by: request) {
                try checkSubscribing(to: destination, by: request)
            } else {
                try requirePutting(to: destination, by: request)
                try checkLastingPermission(for: destination, by: request)
            }
        }
    }

    /// Dead letters are events of the bus too. So their queue is the subscriber's, and a withdrawal must be able to stop them.
    private func checkForeignDeadLetters(of definition: JSONObject, by request: NewTargets) throws(AWSError) {
        guard let queue = definition["DeadLetterConfig"]?.object?["Arn"]?.string else { return }
        let opening: String = "Parameter DeadLetterConfig.Arn is not valid. Reason: On a rule of another account,"
        guard isLent(definition["RoleArn"]?.string, by: request) else {
            throw .validation("\(opening) a target with a dead-letter queue needs a RoleArn of your own account.")
        }
        guard AccountID(owning: queue) == request.call.caller.account else {
            throw .validation("\(opening) the dead-letter queue must belong to your own account: \(queue).")
        }
    }

    private func requirePutting(to bus: BusAddress, by request: NewTargets) throws(AWSError) {
        let caller: Caller = request.call.caller
        // The cell of a remote caller is asked, and may have the bus.
        if router.context.isRemote(bus.account), !router.context.isRemote(caller.account) {
            let head: String =
                "User: \(caller.arn) is not authorized to perform: events:PutEvents on resource: \(bus.arn)"
            throw AWSError(
                .accessDenied,
                "\(head) because its policy is unknown across cells: this cell does not host it"
            )
        }
        try request.access.require("events:PutEvents", on: resources.bus(bus).resource)
    }

    /// A foreign bus must let the rule's account in already when it becomes a target (spec: control §7.5). What another cell
    /// hosts is decided there with each event; this side asks the role's own policies.
    private func checkBusTarget(
        _ arn: String,
        role: String?,
        bus: BusAddress,
        rule: String,
        call: APICall
    ) throws(AWSError) {
        guard let destination = BusAddress(arn: arn), destination.account != bus.account, !router.isElsewhere(arn)
        else { return }
        let work: WorkBudget = call.work
        let root = "arn:\(ARN.partition(of: bus.region)):iam::\(bus.account):root"
        let request = AccessRequest(
            subject: role.map { .role(arn: $0, session: rule, account: bus.account) }
                ?? .principal(arn: root, account: bus.account),
            action: "events:PutEvents",
            resource: resources.bus(destination).resource,
            origin: .service(sourceARN: bus.ruleARN(rule), account: bus.account),
            keys: [("events:eventBusInvocation", ["true"])]
        )
        // Terraform attaches a role's policies while it puts the targets, so only deliveries check those of an IAM role.
        let isIAMRole = router.decider.isManagedByTenant(request.subject)
        if !isIAMRole, let text = router.refusalToTarget(destination, request: request, work: work) {
            throw AWSError(.accessDenied, text)
        }
        // A missing bus refuses as one without a policy does, so that only its own account learns the difference.
        let isConcealed: Bool =
            router.context.hosts(destination.account) && destination.account != call.caller.account && !router.isStrict
        guard isConcealed || catalog.state.bus(destination) != nil else { return }
        let verdict =
            isIAMRole
            ? router.decider.decideResourcePolicy(request, work: work) : router.decider.decide(request, work: work)
        if case .denied(let text) = verdict {
            throw AWSError(.accessDenied, text)
        }
    }

    private func removeTargets(_ request: Request<RuleAddress, ([String], Bool)>, _ answer: @escaping Respond) {
        let ((name, address), (ids, isForced)) = (request.address, request.fields)
        router.removeTargets(ids, rule: name, on: address, isForced: isForced) { result in
            // Removing an id that is not there succeeds: Terraform takes any failed entry for an error
            // (spec: control §4.3, §16 point 2).
            answer(result.answer { _ in JSONObject.nothingFailed })
        }
    }
}

extension JSONObject {
    /// `FailedEntryCount` and `FailedEntries` of a call that failed in nothing.
    fileprivate static var nothingFailed: JSONObject { ["FailedEntryCount": 0, "FailedEntries": .array([])] }
}
