import AWSWire
import EventModel
import InspectionAPI
import NodeSupport
import Queues
import Router
import SansIO
import StorePorts

/// `/dead-letters`, which `busbar dlq` asks: with an action, something happens to the next letters of a queue; without one, the
/// answer has the dead-letter queues.
struct DeadLetterEndpoints {
    let router: EventRouter
    let front: APIFront

    func answer(_ input: LetterInput, _ reply: AdminReply<JSONObject>) throws {
        guard input.isSelection || !input.hasSelectionSuffix else {
            return reply.refuse("an action that ends in \(LetterInput.selectionSuffix) needs ids, eventIds or from")
        }
        guard input.action != nil else { return list(try AccountEndpoints.filter(input.account), reply) }
        guard let action = input.letterAction,
            let queue = input.queue.flatMap({ ARN($0) }).flatMap({ QueueKey($0) })
        else {
            return reply.refuse(
                "the action must be count, peek, export, plan, redrive, send or purge, and the queue an ARN"
            )
        }
        var page = LetterRequest(action, of: queue, limit: min(max(1, input.limit ?? 100), 100))
        page.after = input.cursor
        // The keys of another cell have their own end.
        page.before = (router.deadLetters.isRemote(queue) ? input.remoteEnd : input.end).flatMap {
            MessageKey(text: $0)
        }
        page.choice.reasons = input.reason?.values
        page.choice.targets = input.target?.values
        page.choice.rules = input.rule?.values
        page.choice.before = input.before.map { Timestamp(milliseconds: Int64($0)) }
        let from: Timestamp? = input.from.map { Timestamp(milliseconds: Int64($0)) }
        do throws(LetterFault) { try page.choice.select(ids: input.ids, eventIDs: input.eventIds, from: from) } catch {
            return reply.refuse(error.text)
        }
        let sender: LetterSender?
        do throws(AWSError) { sender = try self.sender(of: page, input) } catch { return reply.refuse(error.message) }
        router.deadLetters.page(page, detour: sender?.plan) { result in
            switch result {
            case .failure(let fault): reply.refuse(fault.text, status: 409)
            case .success(let page): reply.send(page.json(for: router.operatorViewer))
            }
        }
    }

    /// Nil unless the letters go to another bus or queue.
    private func sender(of page: LetterRequest, _ input: LetterInput) throws(AWSError) -> LetterSender? {
        if input.to != nil {
            guard page.action == .send || page.action == .plan else {
                throw .validation("only the actions send and plan take a destination")
            }
            guard router.catalog.state.accounts.contains(page.queue.account) else {
                throw .validation(
                    "this cell does not host account \(page.queue.account): send the letters from the cell of their queue, or export them"
                )
            }
        }
        return try LetterDestination(input.json, isRequired: page.action == .send, from: page.queue, router: router)
            .map { .root(of: page.queue, to: $0, front: front) }
    }

    private func list(_ account: AccountID?, _ reply: AdminReply<JSONObject>) {
        // Whatever comes into a queue from now on has a higher key.
        let end = router.deadLetters.end
        var remote: [String] = []
        router.deadLetters.queues(of: account) { queues in
            remote = queues.prefix(DeadLetters.mostQueues).map(\.description)
        } completion: { queues in
            let list = queues.prefix(DeadLetters.mostQueues).map { queue, size in
                LetterQueues.Queue(queue: queue.description, messages: Int(clamping: size.count))
            }
            let isCut = queues.count > DeadLetters.mostQueues
            let kept: [LetterQueues.Queue] = router.deadLetters.keptQueues(of: account).map {
                LetterQueues.Queue(queue: $0.key.description, messages: Int(clamping: $0.size.count))
            }
            let response: LetterQueues = LetterQueues(
                queues: list,
                remoteQueues: remote,
                isCut: isCut,
                end: end.text,
                keptQueues: Array(kept.prefix(DeadLetters.mostQueues)),
                isKeptCut: kept.count > DeadLetters.mostQueues
            )
            reply.send(response.json)
        }
    }
}
