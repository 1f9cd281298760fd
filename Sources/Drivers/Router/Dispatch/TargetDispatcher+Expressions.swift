import Delivery
import EventModel
import EventTransform
import Expressions
import SansIO
import StorePorts

/// The targets of rules whose `InputTemplate` is an expression.
extension TargetDispatcher {
    /// Gives attempts to their target, after their expressions were evaluated.
    func transform(
        _ attempts: [DeliveryAttempt],
        for kind: any TargetKind,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let target: RuleTarget = kind.target
        if let form = target.subscriber {
            return SubscriberDispatch(at: kind, form: form, dispatcher: self, report: report).start(attempts)
        }
        guard target.mayWaitForExpressions, case .expression(let form) = target.input,
            case let jobs = attempts.compactMap({ target.job(form, for: $0, clock: context.clock) }), !jobs.isEmpty
        else { return kind.attempt(attempts, report: report) }
        let key: UInt64 = target.revision.target.key
        var hasWaited: Bool = false
        defer { hasWaited = true }
        context.expressions.evaluate(jobs.map { $0.job }, of: target.account, target: key) { [weak self] outcomes in
            guard let self else { return }
            guard !hasWaited || mayStillAttempt(at: kind) else {
                return report(.all(attempts.count, .failed(ExpressionRunner.postponed)))
            }
            for (job, outcome) in zip(jobs, outcomes) { target.transformed[job.event] = target.body(of: outcome) }
            kind.attempt(attempts) { results in
                for result in results { target.transformed[attempts[result.index].ref.event] = nil }
                report(results)
            }
        }
    }

    /// Whether nothing has stopped a target while its expressions were evaluated.
    func mayStillAttempt(at kind: any TargetKind) -> Bool {
        let key: UInt64 = kind.target.revision.target.key
        return context.isServing && target(key) === kind && standstill(of: key) == nil && !waitsForRule(key)
            && keyFault(of: kind) == nil
    }
}

extension RuleTarget {
    /// The steps that an explanation may take for one target.
    private static let forecastLimits: ExpressionLimits = ExpressionLimits(steps: 200_000, memoryBytes: 8 << 20)
    private static let shownCharacters: Int = 1_000

    /// Nil if the event cannot be read.
    func job(_ form: EventExpression, for attempt: DeliveryAttempt, clock: SteadyClock) -> (
        event: UInt64, job: ExpressionJob
    )? {
        guard let head = StoredEvent.Head(of: attempt.event) else { return nil }
        let time: Timestamp = KeptDelivery.firstAcceptance(head.hops) ?? clock.wallTime(of: attempt.acceptedAt)
        let envelope: [UInt8] = Array(CloudEventField.removed(from: attempt.event[head.end...]))
        return (
            attempt.ref.event,
            ExpressionJob(form, on: envelope, acceptedAt: time, rule: rule, target: revision.target.id)
        )
    }

    /// The payload of an attempt. It is evaluated now only for what follows a delivery, such as the record of its failure.
    func body(_ form: EventExpression, of attempt: DeliveryAttempt, host: any TargetHost) -> Result<
        [UInt8], DeliveryFailure
    > {
        if let known = transformed[attempt.ref.event] { return known }
        let outcome: ExpressionJob.Outcome? = job(form, for: attempt, clock: host.clock)?.job.evaluateOnShard(
            work: host.work(of: account)
        )
        return outcome.map(body(of:)) ?? .failure(ExpressionRunner.postponed)
    }

    func body(of outcome: ExpressionJob.Outcome) -> Result<[UInt8], DeliveryFailure> {
        let body: Result<[UInt8], DeliveryFailure> = ExpressionJob.payload(of: outcome)
        if case .success(let bytes) = body {
            usualResultBytes = max(bytes.count, usualResultBytes - usualResultBytes / 64)
        }
        return body
    }

    /// Tells what would happen to an event, with the result of the expression.
    func foresee(_ form: EventExpression, _ envelope: [UInt8], at time: Timestamp, step: ([UInt8]) -> TargetForecast)
        -> TargetForecast
    {
        let job: ExpressionJob = ExpressionJob(
            form,
            on: envelope,
            acceptedAt: time,
            rule: rule,
            target: revision.target.id
        )
        guard let outcome = job.evaluateOnShard(limits: Self.forecastLimits, work: events.newWork()) else {
            return .waiting([
                "the expression takes more steps than an explanation may: try it with `busbar expression test`"
            ])
        }
        switch ExpressionJob.payload(of: outcome) {
        case .failure(let failure): return .failed(failure)
        case .success(let bytes):
            let text: String.UnicodeScalarView = String(decoding: bytes, as: UTF8.self).unicodeScalars
            let shown: String = String(String.UnicodeScalarView(text.prefix(Self.shownCharacters)))
            let line: String = "the expression gives \(shown)\(shown.utf8.count < bytes.count ? "…" : "")"
            return switch step(bytes) {
            case .delivered(let reasons, let resource): .delivered(reasons + [line], resource: resource)
            case .waiting(let reasons): .waiting(reasons + [line])
            case let other: other
            }
        }
    }
}

extension ExpressionJob {
    /// The beginning of an envelope that has its id.
    private static let identifyingBytes: Int = 96

    /// The job for an event at the target of a rule, which is given by its ARN.
    package init(_ form: EventExpression, on envelope: [UInt8], acceptedAt: Timestamp, rule: String, target: String) {
        self.init(
            [form.expression],
            on: form.events(of: envelope, acceptedAt: acceptedAt),
            acceptedAt: acceptedAt,
            identity: Array("\(rule) \(target) ".utf8) + envelope.prefix(Self.identifyingBytes)
        )
    }

    /// What the target of a rule gets for the outcome of such a job.
    package static func payload(of outcome: Outcome) -> Result<[UInt8], DeliveryFailure> {
        outcome.flatMap { results in
            results[0].bytes.isEmpty
                ? .failure(.permanent("INVALID_PARAMETER", "The expression gave an empty string."))
                : .success(results[0].bytes)
        }
    }
}
