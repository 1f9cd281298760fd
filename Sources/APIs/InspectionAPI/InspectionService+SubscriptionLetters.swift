import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import SansIO
import StorePorts

/// The kept letters of a rule on another account's bus. They stay with the owner, and the subscriber sees only its own.
extension InspectionService {
    /// The field in which the cell of the bus tells that of the subscriber the role of each target. Clients do not get it.
    private static let rolesField: String = "targetRoles"

    var subscriptionLetterOperations: [DeclaredOperation] {
        let actions: [LetterRequest.Action] = [.count, .peek, .export, .plan, .redrive]
        return actions.compactMap { action in action.subscriberOperation.map { declare(action, as: $0) } }
    }

    private func declare(_ action: LetterRequest.Action, as name: String) -> DeclaredOperation {
        let putting: DeclaredAction = DeclaredAction(Initiator.action, on: ["event-bus"], keys: CausedAction.sourceKeys)
        // Only the subscriber's cell knows which events it may read, and that cell can judge only letters that it sees.
        let byEvent: [String] = action == .peek || action == .export ? ["eventIds"] : []
        var declared: AWSOperation<RuleAddress, Void> = onSubscription(
            name,
            action.audit,
            fields: byEvent + Self.letterFields
        )
        .limited(calls: 16, bytes: 2 << 20)
        if action == .export {
            declared = declared.requiring("busbar:PeekSubscriptionLetters", on: "rule", needsAllow: false) {
                $0.resource
            }
        }
        if action == .redrive || action == .plan { declared = declared.checking(putting) }
        return
            declared
            .checking { [self] request throws(AWSError) in try checkSubscriber(action, request) }
            .inCallerCell { [self] request, send, respond throws(AWSError) in
                try requireOwnAction(name, of: request)
                guard action == .peek || action == .export else { return send(nil, respond) }
                try requireWholeEvents(of: request)
                send(nil) { [self] result in respond(result.map { $0.map { admitting($0, of: request) } }) }
            }
            .run { [self] request, respond throws(AWSError) in
                try pageOfSubscriber(action, request, respond: respond)
            }
    }

    /// The cell of the bus cannot tell which fields the caller's own policies hide.
    func requireWholeEvents(of request: Call<RuleAddress>) throws(AWSError) {
        let bus: PolicyResource = router.resources.bus(request.address.bus).resource
        guard request.access.hidesFields(on: bus.forIdentityPolicies(of: request.call.caller.account)) else { return }
        throw AWSError(
            .accessDenied,
            "A policy hides fields with busbar:Member, and this operation shows whole events."
        )
    }

    /// The page without the letters that the subscriber's own guardrails keep out. To read a letter is to receive its event.
    private func admitting(_ page: JSONObject, of request: Call<RuleAddress>) -> JSONObject {
        let account: AccountID = request.call.caller.account
        let rule: String = request.resource.arn
        var shown: JSONObject = page
        shown[Self.rolesField] = nil
        guard router.context.isGuarded(account), let letters = page["letters"]?.array else { return shown }
        let bindings: [RoleBinding] = router.context.roleBindings.all(of: account).filter { $0.rule == rule }
        let admitted: [JSONValue] = letters.filter { (letter: JSONValue) -> Bool in
            guard let event = letter.object?["event"]?.string ?? letter.object?["payload"]?.string else { return true }
            guard let target = letter.object?["target"]?.string, let bus = BusAddress(arn: target) else { return false }
            // A cell of version 0.4.0 names no roles.
            let role: String? =
                page[Self.rolesField]?.object?[target]?.string ?? bindings.first { $0.bus == target }?.role
            return BusHop(rule: rule, of: request.address.bus.account, to: bus).carrying(Array(event.utf8))
                .refusalToEnter(as: role, in: router.context, work: request.call.work.successor()) == nil
        }
        guard admitted.count < letters.count else { return shown }
        shown["letters"] = admitted.isEmpty ? nil : .array(admitted)
        guard !Self.isByEvent(request.call) else { return shown }
        shown["withheld"] = .integer(min(page["withheld"]?.integer ?? 0, .max / 2) + letters.count - admitted.count)
        return shown
    }

    /// Whether the guardrails of the bus's owner keep the event of a letter from the subscriber.
    private func isKeptIn(_ letter: StoredLetter, of request: Call<RuleAddress>) -> Bool {
        guard let bus = BusAddress(arn: letter.target) else { return true }
        return BusHop(rule: letter.rule, of: request.address.bus.account, to: bus).carrying(letter.event ?? [])
            .refusalToLeave(in: router.context, work: request.call.work.successor()) != nil
    }

    /// Letters are events of the bus, so only a caller who may still subscribe to them has access.
    private func checkSubscriber(_ action: LetterRequest.Action, _ request: Call<RuleAddress>) throws(AWSError) {
        let bus: BusAddress = request.address.bus
        let rule: String = request.resource.arn
        let targets: [BusAddress] = Self.targets(of: try subscribedRule(of: request), in: request.call.caller.account)
            .compactMap { BusAddress(arn: $0.arn) }
        let authorizer: SubscriptionAuthorizer = router.context.subscriptions
        let caller: Subscription = authorizer.subscription(by: request.call.caller.subject)
        let denials: [String] = targets.compactMap {
            authorizer.denial(of: caller, rule: rule, target: $0.arn, work: request.call.work)
        }
        guard !targets.isEmpty else {
            throw AWSError(.resourceNotFound, "The rule has no target in your account. Put one to see its letters.")
        }
        guard denials.count < targets.count else {
            throw AWSError(.accessDenied, SubscriptionAuthorizer.Refusal(denial: denials[0]).text)
        }
        guard action != .count, action != .plan else { return }
        let queue: KeyedResource = KeyedResource(Self.keptQueue(of: bus))
        try request.access.requireCausing(keyUse: .init(to: .receive, queue, for: .bus(bus.arn), in: router.keys))
        guard action == .redrive else { return }
        // A Deny that depends on the event holds back only the letters that it covers.
        let matched: [CausedEvents] = try subscribedRule(of: request).causedEvents(work: request.call.work)
        for target in targets where denial(of: [], to: target.arn, request) != nil {
            if let text = denial(of: matched, to: target.arn, request) { throw AWSError(.accessDenied, text) }
        }
    }

    private func denial(of events: [CausedEvents], to bus: String, _ request: Call<RuleAddress>) -> String? {
        guard let address = BusAddress(arn: bus) else { return "the target is not a bus" }
        let resource: PolicyResource = router.resources.bus(address).resource
        var delivery: CausedAction = CausedAction(Initiator.action, on: resource, for: request.resource.arn)
        delivery.events = events
        return request.access.denial(of: delivery)
    }

    private static func adding(_ roles: JSONObject, to page: JSONObject) -> JSONObject {
        var result: JSONObject = page
        result[rolesField] = .object(roles)
        return result
    }

    private static func keptQueue(of bus: BusAddress) -> QueueKey {
        QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account)
    }

    private func pageOfSubscriber(
        _ action: LetterRequest.Action,
        _ asked: Call<RuleAddress>,
        respond: @escaping Respond
    )
        throws(AWSError)
    {
        let account: AccountID = asked.call.caller.account
        var request: LetterRequest = try request(to: action, of: Self.keptQueue(of: asked.address.bus), asked.call)
        request.choice.rules = [asked.resource.arn]
        request.choice.busOwner = account
        let reader: PayloadReader = PayloadReader(
            account: account,
            region: asked.address.bus.region,
            keyUser: nil,
            hidesFields: asked.access.withoutRemotePolicies.hidesFields
        )
        let viewer: PayloadViewer = router.viewer(for: reader)
        let showsEvents: Bool = action == .peek || action == .export
        var roles: JSONObject = [:]
        for target in Self.targets(of: try subscribedRule(of: asked), in: account) where target.subscription != nil {
            roles[target.arn] = target.definition["RoleArn"]
        }
        let refusal: (LetterRoute) -> String? = { [self] route in
            guard Self.isWay(of: account, to: route.target, role: route.role) else {
                return "the target is not yours any more"
            }
            return route.event.flatMap { denial(of: [$0], to: route.target, asked) }
        }
        let needsWhole: Bool = action == .export || request.choice.isByEvent
        let withholds: (StoredLetter) -> Bool = { [self] in
            showsEvents && isKeptIn($0, of: asked) || needsWhole && !viewer.seesAll(of: $0)
        }
        let run: () -> Void = { [router, request] in
            router.deadLetters.page(request, refusal: refusal, withholds: withholds) { result in
                Self.respond(with: result, to: request, for: viewer) { output in
                    respond(output.map { $0.map { showsEvents ? Self.adding(roles, to: $0) : $0 } })
                }
            }
        }
        guard action == .redrive, asked.access.isRemote else { return run() }
        // The caller's cell is asked about the events of the page first, because a call cannot be repeated after a change.
        request.action = .plan
        router.deadLetters.page(request, refusal: refusal) { _ in
            if let error = asked.access.openQuestions { return respond(.failure(error)) }
            run()
        }
    }
}

extension LetterRequest.Action {
    /// The name of the signed operation for a rule on another account's bus; nil for what only the owner may do.
    package var subscriberOperation: String? {
        switch self {
        case .count: "GetSubscriptionLetterCauses"
        case .peek: "PeekSubscriptionLetters"
        case .export: "ExportSubscriptionLetters"
        case .plan: "TestSubscriptionRedrive"
        case .redrive: "RedriveSubscriptionLetters"
        case .send, .purge: nil
        }
    }
}
