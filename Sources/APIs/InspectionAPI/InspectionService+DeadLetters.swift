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
    func listDeadLetterQueues(_ account: AccountID, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        try requireListing(call)
        let end = router.deadLetters.end
        router.deadLetters.queues(of: account, isForOwner: true) { [self] found in
            var queues: [JSONValue] = []
            router.clock.inPieces(found.prefix(DeadLetters.mostQueues), of: 64) { [self] in
                if $0.queue.region == call.region { queues.append(size(of: $0.queue, call)) }
            } then: {
                let isCut = found.count > DeadLetters.mostQueues
                respond(.success(["queues": .array(queues), "isCut": .bool(isCut), "end": .string(end.text)]))
            }
        }
    }

    func pageOfLetters(_ action: LetterRequest.Action, _ queue: QueueKey, _ call: APICall, respond: @escaping Respond)
        throws(AWSError)
    {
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
        for needed in action.queueActions { try require(needed, onExisting: queue, call) }
        let access = access(of: call)
        if action == .peek { try access.requireWholeEvents(on: call.anyResource) }
        if action == .peek || action == .redrive {
            try access.requireKey(of: KeyedResource(queue), for: .queue(queue.description))
        }
        router.deadLetters.page(request) { [router] result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(.illegalStatus, fault.text)))
            case .success(var page):
                for (index, letter) in page.letters.enumerated() {
                    guard let bus = BusAddress.rule(arn: letter.rule)?.bus else { continue }
                    if access.hidesFields(on: router.resources.bus(bus).resource) { page.letters[index].event = nil }
                }
                var output = page.json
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
        case .count, .plan: AuditRule(.read)
        case .peek: .data
        case .redrive, .purge: AuditRule(.change, "queue reason target rule before limit")
        }
    }

    /// The actions of SQS that the caller needs too.
    fileprivate var queueActions: [String] {
        switch self {
        case .count, .plan: ["sqs:GetQueueAttributes"]
        case .peek: ["sqs:ReceiveMessage"]
        case .redrive: ["sqs:ReceiveMessage", "sqs:DeleteMessage"]
        case .purge: ["sqs:DeleteMessage"]
        }
    }
}
