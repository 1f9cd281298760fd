import AWSWire
import Accounting
import EventModel
import Queues
import Router
import SansIO

/// Sends each letter by a PutEvents or SendMessage call of the caller, so every check and quota of those operations applies.
package struct LetterSender {
    let destination: LetterDestination
    /// Who sends, and from where.
    let origin: APICall
    let front: APIFront

    /// For an operator, who acts in the name of the account that has the letters.
    package static func root(of queue: QueueKey, to destination: LetterDestination, front: APIFront) -> LetterSender {
        let call: APICall = APICall(
            caller: .ownWork(for: queue.account),
            region: queue.region,
            requestID: "",
            now: front.clock.now,
            input: [:],
            endpoint: "",
            work: .ownerless,
            isSecure: true
        )
        return LetterSender(destination: destination, origin: call, front: front)
    }

    package var plan: LetterHandover.Plan {
        { letter, _ in
            destination.input(for: letter).map { input in
                LetterHandover(isOrdered: destination.messageGroup != nil) { send(input, of: letter, finish: $0) }
            }
        }
    }

    private func send(_ input: JSONObject, of letter: StoredLetter, finish: @escaping (LetterHandover.Outcome) -> Void)
    {
        let queue: QueueKey? = if case .queue(let queue) = destination.place { queue } else { nil }
        guard
            let model = front.services[queue == nil ? "events" : "sqs"]?.model,
            let operation = model.operations[queue == nil ? "PutEvents" : "SendMessage"]
        else { return finish(.refused("this node does not serve the destination")) }
        do throws(AWSError) { try operation.checkText(of: input) } catch { return finish(.refused(error.message)) }
        let usage: AccountUsage = front.ledger[origin.caller.account]
        if let excess = usage.beginCall(bytes: (letter.event ?? letter.body).count) {
            return finish(.later(excess.description))
        }
        // The rates count each letter, but a page is one call in flight.
        usage.endCall()
        let call: APICall = front.call(
            like: origin,
            input,
            in: queue?.region ?? origin.region,
            work: usage.work.budget()
        )
        call.refusesDiscard = true
        if let attributes = letter.event.flatMap({ CloudEventField.attributes(in: $0[...]) }) {
            call.cloudAttributes = [attributes]
        }
        operation.run(call) { finish(Self.outcome(of: $0, throttling: model.throttling)) }
    }

    /// Only throttling is tried again. After any other failure, the destination may have a copy.
    private static func outcome(of result: APIResult, throttling: AWSErrorKind) -> LetterHandover.Outcome {
        switch result {
        case .failure(let error): return error.kind == throttling ? .later(error.message) : .refused(error.message)
        case .success(let output):
            let entry: JSONObject = output?["Entries"]?.array?.first?.object ?? [:]
            if output?["MessageId"] != nil || entry["EventId"] != nil { return .taken }
            let reason: String = entry["ErrorMessage"]?.string ?? "the destination did not confirm the letter"
            return entry["ErrorCode"] == "ThrottlingException" ? .later(reason) : .refused(reason)
        }
    }
}

extension APIFront {
    /// A further call by the caller of `origin`, from the same place.
    func call(like origin: APICall, _ input: JSONObject, in region: String, work: WorkBudget) -> APICall {
        APICall(
            caller: origin.caller.named(in: region),
            region: region,
            requestID: EventID.make(using: &generator),
            now: clock.now,
            input: input,
            endpoint: origin.endpoint,
            work: work,
            sourceAddress: origin.sourceAddress,
            isSecure: origin.isSecure,
            userAgent: origin.userAgent,
            referer: origin.referer
        )
    }
}
