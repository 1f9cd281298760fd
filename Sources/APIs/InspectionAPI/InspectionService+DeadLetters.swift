import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import SansIO

/// The dead letters of an account's own rules and schedules, in its own queues.
extension InspectionService {
    var letterOperations: [DeclaredOperation] {
        let fields = ["queue", "reason", "rule", "target", "before", "after", "end", "limit"]
        return [listing("ListDeadLetterQueues", fields: []).run(listDeadLetterQueues)]
            + [LetterRequest.Action.count, .peek, .plan, .redrive, .purge].map { action in
                let needed = action == .plan || action == .redrive ? Self.redriveActions : []
                let declared = onQueue(action.operation, action.audit, fields: fields, needing: action.queueActions)
                return needed.reduce(declared) { $0.checking($1) }.run { request, respond throws(AWSError) in
                    try self.pageOfLetters(action, request, respond: respond)
                }
            }
    }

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
        let target = access.resource(route.target)
        let source: ConditionValues = [
            ("aws:SourceArn", [route.sourceARN]), ("aws:SourceAccount", [account.description]),
        ]
        if let event = route.event { return policies.denial(of: event, on: target, conditions: source) }
        let sources = [BusAddress.rule(arn: route.source)?.bus.arn, route.source].compactMap { $0 }
        for source in sources.map(access.resource) {
            if let text = policies.refusal(of: Self.redrive, on: source, needsAllow: false) { return text }
        }
        guard let action = route.action else {
            return route.role.flatMap { policies.refusal(of: "iam:PassRole", on: access.resource($0)) }
        }
        return policies.refusal(of: action, on: target.forIdentityPolicies(of: account))
            ?? policies.refusal(of: action, on: target, conditions: source, needsAllow: false)
    }

    private func listDeadLetterQueues(_ request: Call<AccountID>, respond: @escaping Respond) {
        let (account, call, access) = (request.address, request.call, access(of: request))
        let end = router.deadLetters.end
        router.deadLetters.queues(of: account, isForOwner: true) { [self] found in
            var queues: [JSONValue] = []
            router.clock.inPieces(found.prefix(DeadLetters.mostQueues), for: .account(account), of: 64) { [self] in
                if $0.queue.region == call.region { queues.append(size(of: $0.queue, access)) }
            } then: {
                let isCut = found.count > DeadLetters.mostQueues
                respond(.success(["queues": .array(queues), "isCut": .bool(isCut), "end": .string(end.text)]))
            }
        }
    }

    private func pageOfLetters(_ action: LetterRequest.Action, _ asked: Call<QueueKey>, respond: @escaping Respond)
        throws(AWSError)
    {
        let (queue, call, access) = (asked.address, asked.call, access(of: asked))
        var input = ConstraintChecker(call.input)
        var request = LetterRequest(action, of: queue, limit: input.integer("limit", range: 1...100) ?? 100)
        let end = try input.cursor("end") ?? router.deadLetters.end
        request.owner = queue.account
        request.after = try input.cursor("after")
        request.before = end
        request.choice.reason = input.string("reason", length: 0...256)
        request.choice.target = input.string("target", length: 1...1_600)
        request.choice.rule = input.string("rule", length: 1...1_600)
        request.choice.before = input.time("before")
        try input.finish()
        if action == .peek { try access.requireWholeEvents(on: call.anyResource) }
        if action == .peek || action == .redrive {
            try access.requireKey(of: KeyedResource(queue), for: .queue(queue.description))
        }
        // A caller who cannot redrive at all sees what would happen for one who can.
        let isChecked = action == .redrive || action == .plan && access.allows(Self.redrive, on: asked.resource)
        router.deadLetters.page(request, refusal: { [self] in isChecked ? refusal(of: $0, access) : nil }) {
            result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(.illegalStatus, fault.text)))
            case .success(var page):
                if let failure = page.waitFailure {
                    page.waitFailure = access.viewer.visible(failure, from: page.waitBus)
                }
                var output = page.json { letter in
                    BusAddress.rule(arn: letter.rule).map { access.viewer.seesEvents(of: $0.bus) } ?? true
                }
                output.put("end", end.text)
                // A tenant's queue is in this cell, and requests have no such field.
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
        case .purge: "PurgeDeadLetters"
        }
    }

    var audit: AuditRule {
        switch self {
        case .count, .plan: .read
        case .peek: .data
        case .redrive, .purge: .change("queue reason target rule before after end limit")
        }
    }

    /// The actions of SQS that the caller needs too.
    fileprivate var queueActions: [String] {
        switch self {
        case .count, .plan: ["GetQueueAttributes"]
        case .peek: ["ReceiveMessage"]
        case .redrive: ["ReceiveMessage", "DeleteMessage"]
        case .purge: ["DeleteMessage"]
        }
    }
}
