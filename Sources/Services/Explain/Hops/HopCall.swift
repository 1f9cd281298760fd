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
            case .failure(let failure) where failure.code == .unsupported:
                askEarlierRelease(of: owner, forwarder, completion: completion)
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

    /// An earlier release reports on its own bus, but checks only the sender. So only the sender's operator gets its report.
    private func askEarlierRelease(
        of owner: AccountID,
        _ forwarder: PeerForwarder,
        completion: @escaping (HopReport) -> Void
    ) {
        let text = "That cell runs an earlier release, which does not follow events through several cells."
        var report = HopReport.gap(.earlierRelease, text, advice: HopReport.askThere(question.id))
        guard question.audience.isEmpty, let entry else { return completion(report) }
        forwarder.inquire(entry, to: owner, timeout: Explainer.questionTimeout) { told in
            let lines = HopReport.limited(told.split(separator: "\n").map(String.init))
            report.lines = lines + [text]
            if let first = lines.first { report.finding.cause.diagnosis += " It says: \(first)" }
        } completion: { result in
            if case .failure(let failure) = result { report = unreachable(failure.message) }
            completion(report)
        }
    }

    /// An event with the id and the sender of the real one.
    private var entry: ForwardEntry? {
        guard let bus = BusAddress(arn: question.place) else { return nil }
        let sender = question.sender
        let origin = EventOrigin(account: sender.account, time: router.now, region: bus.region)
        let event = EventEnvelope(
            id: question.id,
            detailType: "question",
            source: "busbar.explain",
            origin: origin,
            resources: []
        )
        guard let envelope = try? event.bytes(detail: Array("{}".utf8)) else { return nil }
        return ForwardEntry(
            id: .hypothetical,
            sourceAccount: sender.account,
            principal: sender.principal,
            session: sender.session,
            rule: sender.rule,
            bus: question.place,
            hops: BusAddress.rule(arn: sender.rule).map { [$0.bus.arn] } ?? [],
            envelope: envelope
        )
    }
}
