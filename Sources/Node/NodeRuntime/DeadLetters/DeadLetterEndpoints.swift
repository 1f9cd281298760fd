import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// `/dead-letters`, which `busbar dlq` asks: with an action, something happens to the next letters of a queue; without one, the
/// answer has the dead-letter queues.
struct DeadLetterEndpoints {
    let router: EventRouter

    /// Answers a POST for the path; false for any other request.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.method == "POST", request.target == "/dead-letters" else { return false }
        guard let body = request.jsonBody else {
            MaintenanceEndpoints.refuse("the body must be a JSON object, sent as application/json", reply)
            return true
        }
        guard let text = body["action"]?.string else {
            list(body["account"]?.string, reply)
            return true
        }
        guard let action = LetterRequest.Action(rawValue: text),
            let queue = body["queue"]?.string.flatMap({ ARN($0) }).flatMap({ QueueKey($0) })
        else {
            let text = "the action must be count, peek, plan, redrive or purge, and the queue an ARN"
            MaintenanceEndpoints.refuse(text, reply)
            return true
        }
        var page = LetterRequest(action, of: queue, limit: min(max(1, body["limit"]?.integer ?? 100), 100))
        page.after = body["after"]?.string.flatMap { MessageKey(text: $0) }
        // The keys of another cell have their own end.
        page.before = body[router.deadLetters.isRemote(queue) ? "remoteEnd" : "end"]?.string.flatMap {
            MessageKey(text: $0)
        }
        page.choice.reason = body["reason"]?.string
        page.choice.target = body["target"]?.string
        page.choice.rule = body["rule"]?.string
        page.choice.before = body["before"]?.integer.map { Timestamp(milliseconds: Int64($0)) }
        router.deadLetters.page(page) { result in
            switch result {
            case .failure(let fault): MaintenanceEndpoints.refuse(fault.text, status: 409, reply)
            case .success(let page): reply.send(AdminResponse.json(page.json))
            }
        }
        return true
    }

    private func list(_ text: String?, _ reply: any HTTPReply) {
        let account = text.flatMap { AccountID($0) }
        guard text == nil || account != nil else {
            return MaintenanceEndpoints.refuse("an account has twelve digits", reply)
        }
        // Whatever comes into a queue from now on has a higher key.
        let end = router.deadLetters.end
        var remote: [JSONValue] = []
        router.deadLetters.queues(of: account) { queues in
            remote = queues.prefix(DeadLetters.mostQueues).map { .string($0.description) }
        } completion: { queues in
            let list = queues.prefix(DeadLetters.mostQueues).map { queue, size in
                JSONValue.object(["queue": .string(queue.description), "messages": .integer(size.count)])
            }
            let isCut = queues.count > DeadLetters.mostQueues
            reply.send(
                AdminResponse.json([
                    "queues": .array(list), "remoteQueues": .array(remote), "isCut": .bool(isCut),
                    "end": .string(end.text),
                ])
            )
        }
    }
}
