import Cluster
import EventModel
import PeerProtocol
import Router

/// Sends one question, and turns every outcome into a report.
struct HopCall {
    let router: EventRouter
    let question: HopQuestion
    let timeout: Duration

    func send(completion: @escaping (HopReport) -> Void) {
        guard let forwarder = router.forwarder, let owner = ARN(question.place).flatMap({ AccountID($0.account) })
        else {
            return completion(unreachable("This cell has no connection to other cells."))
        }
        let frame = CallFrame(
            method: HopQuestion.method,
            account: owner,
            source: question.sender.account,
            body: question.encoded
        )
        // A repetition would spend the budget of questions a second time.
        forwarder.call(frame, timeout: timeout, isIdempotent: false) { result in
            switch result {
            case .success(let body): completion(HopReport(decoding: body) ?? unreachable("Its response is malformed."))
            case .failure(let failure): completion(unreachable(failure.message))
            }
        }
    }

    private func unreachable(_ reason: String) -> HopReport {
        let text = "That cell is unreachable, so the rest is unknown: \(reason)"
        return .gap(
            .unreachable,
            text,
            advice: "repeat the question later; or \(prose: HopReport.askThere(question.id))"
        )
    }
}
