import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import SansIO
import StorePorts

/// The dead letters of an account's own rules, schedules, functions and MQTT sources, in its own queues.
extension InspectionService {
    var letterOperations: [DeclaredOperation] {
        let list: AWSOperation<AccountID, Void> = listing("ListDeadLetterQueues", fields: [])
        let actions: [LetterRequest.Action] = [.count, .peek, .export, .plan, .redrive, .send, .purge]
        return [LetterAccess.actions.reduce(list) { $0.checking($1) }.run(listDeadLetterQueues)] + actions.map(declare)
    }

    /// The fields that select and page letters, also those of a subscriber.
    static let letterFields: [String] = ["reason", "target", "ids", "from", "before", "after", "end", "limit"]

    private func declare(_ action: LetterRequest.Action) -> DeclaredOperation {
        var fields: [String] = ["queue", "rule", "eventIds"] + Self.letterFields
        if action == .plan || action == .send { fields += LetterDestination.fields }
        var declared: AWSOperation<QueueKey, Void> = operation(
            action.operation,
            action.audit,
            on: queueResolver(includingKept: true),
            fields: fields
        )
        .limited(calls: 16, bytes: 2 << 20)
        for name in action.allActions.dropFirst() {
            declared = declared.requiring(name, on: "queue") { $0.resource }
        }
        let peeking: [String] = Self.peekActions.filter { !action.allActions.contains($0) }
        for name in peeking {
            declared = declared.requiring(name, on: "queue") { Self.isByEvent($0.call) ? $0.resource : nil }
        }
        var further: [DeclaredAction] = action == .plan || action == .redrive ? Self.redriveActions : []
        further += action.ownActions(byEvent: true).map {
            DeclaredAction($0, on: LetterAccess.originTypes + ["schedule"])
        }
        return (further + LetterAccess.actions).reduce(declared) { $0.checking($1) }.run {
            request,
            respond throws(AWSError) in
            try self.pageOfLetters(action, request, respond: respond)
        }
    }

    /// To select letters by their events is to read those, so it needs all that peeking needs.
    private static let peekActions: [String] = LetterRequest.Action.peek.allActions

    static func isByEvent(_ call: APICall) -> Bool { call.input["eventIds"]?.isNull == false }

    private static let redrive: String = "busbar:RedriveDeadLetters"
    private static let redriveActions: [DeclaredAction] = [
        .init(redrive, on: ["queue", "event-bus", "rule", "schedule"]), .init("iam:PassRole", on: ["role"]),
        .init(DeclaredAction.ofTarget, on: [], keys: ["aws:SourceArn", "aws:SourceAccount"]),
    ]

    /// Why the caller may not set a delivery in motion; nil if it may.
    ///
    /// Its own policies must let it do what the delivery does. The policy of the target has let the rule in, so it need not allow the
    /// caller too, but its Deny holds. A target without one action does whatever its role may, so the caller must be able to pass that.
    private func refusal(of route: LetterRoute, _ access: CallerAccess) -> String? {
        let (account, policies) = (access.call.caller.account, access.policies)
        // Otherwise the owner of a bus could send letters that the subscriber's pattern has never matched.
        if let role = route.role, !Subscription.isRole(role, of: account) {
            return "the target has a role of another account, so only that account can redrive its letters"
        }
        let target = access.resource(route.target)
        if let event = route.event {
            var putting: CausedAction = CausedAction(Initiator.action, on: target, for: route.sourceARN)
            putting.events = [event]
            return policies.denial(of: putting)
        }
        // The target of an MQTT source is its bus.
        let isSource: Bool = ARN(route.source)?.resource.hasPrefix("mqtt-source/") == true
        let bus: String? = isSource ? route.target : BusAddress.rule(arn: route.source)?.bus.arn
        if let text = Self.denialOfRedrive(on: [bus, route.source], access) { return text }
        guard let action = route.action else {
            return route.role.flatMap { policies.refusal(of: "iam:PassRole", on: access.resource($0)) }
        }
        return policies.refusal(of: action, on: target.forIdentityPolicies(of: account))
            ?? policies.denial(
                of: CausedAction(action, on: target, for: route.sourceARN).usingKey(to: .send, in: router.keys)
            )
    }

    private static func denialOfRedrive(on origins: [String?], _ access: CallerAccess) -> String? {
        for case let arn? in origins {
            if let text = access.policies.refusal(of: redrive, on: access.resource(arn), needsAllow: false) {
                return text
            }
        }
        return nil
    }

    private func listDeadLetterQueues(_ request: Call<AccountID>, respond: @escaping Respond) {
        let (account, call, access) = (request.address, request.call, access(of: request))
        let end = router.deadLetters.end
        router.deadLetters.queues(of: account, isForOwner: true) { [self] found in
            var queues: [JSONValue] = []
            router.clock.inPieces(found.prefix(DeadLetters.mostQueues), for: .account(account), of: 64) { [self] in
                if $0.queue.region == call.region { queues.append(size(of: $0.queue, access)) }
            } then: { [self] in
                let isCut = found.count > DeadLetters.mostQueues
                addKeptQueues(
                    to: ["queues": .array(queues), "isCut": .bool(isCut), "end": .string(end.text)],
                    access,
                    respond: respond
                )
            }
        }
    }

    /// They have a list of their own, because clients may pass the other queues to SQS.
    private func addKeptQueues(to list: JSONObject, _ access: CallerAccess, respond: @escaping Respond) {
        let call: APICall = access.call
        let found: [KeptQueue] = router.deadLetters.keptQueues(of: call.caller.account, in: call.region)
        var isCut: Bool = found.count > DeadLetters.mostQueues
        var queues: [JSONValue] = []
        router.clock.inPieces(found.prefix(DeadLetters.mostQueues), for: .account(call.caller.account), of: 32) {
            [self] queue in
            if call.work.isRunningLow {
                isCut = true
            } else if LetterAccess(to: queue.key, of: access).refusal == nil {
                queues.append(size(of: queue.key, access))
            }
        } then: {
            var output: JSONObject = list
            output["keptQueues"] = .array(queues)
            output["isKeptCut"] = .bool(isCut)
            respond(.success(output))
        }
    }

    func request(to action: LetterRequest.Action, of queue: QueueKey, _ call: APICall) throws(AWSError) -> LetterRequest
    {
        guard queue.isKept || router.queues.queue(queue) != nil else {
            throw AWSError(.resourceNotFound, "Queue \(queue.name) does not exist.")
        }
        var input = ConstraintChecker(call.input)
        var request = LetterRequest(action, of: queue, limit: input.integer("limit", range: 1...100) ?? 100)
        request.owner = queue.account
        request.before = try input.cursor("end") ?? router.deadLetters.end
        request.after = try input.cursor("after")
        request.choice.reasons = input.filter("reason", of: call, length: 0...256)
        request.choice.targets = input.filter("target", of: call, length: 1...1_600)
        request.choice.rules = input.filter("rule", of: call, length: 1...1_600)
        request.choice.before = input.time("before")
        let from: Timestamp? = input.time("from")
        let ids: [String]? = input.strings("ids", length: 1...LetterChoice.mostIDs)
        let eventIDs: [String]? = input.strings("eventIds", length: 1...LetterChoice.mostIDs)
        try input.finish()
        do throws(LetterFault) { try request.choice.select(ids: ids, eventIDs: eventIDs, from: from) } catch {
            throw .validation(error.text)
        }
        return request
    }

    /// The way to another bus or queue; nil if the request names none.
    private func detour(of request: LetterRequest, _ access: CallerAccess) throws(AWSError) -> LetterHandover.Plan? {
        guard request.action == .plan || request.action == .send,
            let destination = try LetterDestination(
                access.call.input,
                isRequired: request.action == .send,
                from: request.queue,
                router: router
            )
        else { return nil }
        let sender: LetterSender = LetterSender(destination: destination, origin: access.call, front: front)
        return { letter, work in
            guard let text = Self.denialOfRedrive(on: [letter.bus?.arn, letter.rule], access) else {
                return sender.plan(letter, work)
            }
            return .failure(LetterFault(text: text))
        }
    }

    private func pageOfLetters(_ action: LetterRequest.Action, _ asked: Call<QueueKey>, respond: @escaping Respond)
        throws(AWSError)
    {
        let access: CallerAccess = access(of: asked)
        let isByEvent: Bool = Self.isByEvent(asked.call)
        let ownActions: [String] = action.ownActions(byEvent: isByEvent)
        let letters: LetterAccess = LetterAccess(to: asked.address, of: access, ownActions: ownActions)
        if let text = letters.refusal { throw AWSError(.accessDenied, text) }
        let request: LetterRequest = try request(to: action, of: asked.address, asked.call)
        let detour: LetterHandover.Plan? = try detour(of: request, access)
        assert(isByEvent == request.choice.isByEvent)
        let needsWhole: Bool = action == .export || detour != nil || isByEvent
        if action == .peek || needsWhole { try access.requireWholeEvents(on: asked.call.anyResource) }
        if action == .peek || action == .redrive || needsWhole { try letters.requireKey() }
        // A caller who cannot redrive at all sees what would happen for one who can.
        let isChecked = action == .redrive || action == .plan && access.allows(Self.redrive, on: asked.resource)
        router.deadLetters.page(
            request,
            refusal: { [self] in isChecked ? refusal(of: $0, access) : nil },
            withholds: {
                !letters.reaches($0, needsKey: request.usesEvents) || needsWhole && !access.viewer.seesAll(of: $0)
            },
            detour: detour
        ) { result in
            Self.respond(with: result, to: request, for: access.viewer, respond)
        }
    }

    static func respond(
        with result: Result<LetterPage, LetterFault>,
        to request: LetterRequest,
        for viewer: PayloadViewer,
        _ respond: @escaping Respond
    ) {
        switch result {
        case .failure(let fault): respond(.failure(AWSError(.illegalStatus, fault.text)))
        case .success(let page):
            viewer.render {
                page.json(for: viewer)
            } then: { shown in
                var output: JSONObject = shown
                output.put("end", request.before?.text)
                // The queue is in this cell, and requests have no such field.
                output["remoteEnd"] = nil
                respond(.success(output))
            }
        }
    }
}

extension LetterRequest.Action {
    /// The name of the signed operation.
    package var operation: String {
        switch self {
        case .count: "GetDeadLetterCauses"
        case .peek: "PeekDeadLetters"
        case .plan: "TestRedrive"
        case .redrive: "RedriveDeadLetters"
        case .export: "ExportDeadLetters"
        case .send: "SendDeadLetters"
        case .purge: "PurgeDeadLetters"
        }
    }

    var audit: AuditRule {
        switch self {
        case .count, .plan: .read
        case .peek, .export: .data
        case .send:
            .change(
                "queue reason target rule ids eventIds from before after end limit to source detailType messageGroup"
            )
        case .redrive, .purge: .change("queue reason target rule ids eventIds from before after end limit")
        }
    }

    /// The action of the operation, and those of the operations that it includes, so that a Deny of them holds.
    fileprivate func ownActions(byEvent: Bool) -> [String] {
        let peeks: Bool = self == .export || self == .send || byEvent && self != .peek
        let included: [LetterRequest.Action] = (peeks ? [.peek] : []) + (self == .send ? [.redrive] : [])
        return ([self] + included).map { "busbar:\($0.operation)" }
    }

    /// What every call needs on its queue, beginning with the action of the operation.
    fileprivate var allActions: [String] {
        let own: [String] = ownActions(byEvent: false)
        return [own[0]] + queueActions.map { "sqs:\($0)" } + own.dropFirst()
    }

    /// The actions of SQS that the caller needs too.
    fileprivate var queueActions: [String] {
        switch self {
        case .count, .plan: ["GetQueueAttributes"]
        case .peek, .export: ["ReceiveMessage"]
        case .redrive, .send: ["ReceiveMessage", "DeleteMessage"]
        case .purge: ["DeleteMessage"]
        }
    }
}

extension ConstraintChecker {
    /// Reads a filter of letters, which is one text or a list.
    fileprivate mutating func filter(_ name: String, of call: APICall, length: ClosedRange<Int>) -> [String]? {
        guard call.input[name]?.array != nil else { return string(name, length: length).map { [$0] } }
        return strings(name, length: 1...LetterChoice.mostIDs, element: length)
    }
}
