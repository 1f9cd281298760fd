import Authorization
import Delivery
import EventModel
import RetryControl
import Router
import SansIO
import StorePorts

/// A function, which workers run.
///
/// The delivery stays in the store until a worker has reported success. Without a worker, the deliveries wait in the retry queue
/// untouched. What one event does to the function says nothing about the next one, so a failure concerns only its event.
final class FunctionTarget: TargetKind {
    static let name = "functions (lambda)"
    static let action = "lambda:InvokeFunction"
    static let isLocal = false

    let target: RuleTarget
    let host: any TargetHost
    let queues: InvocationQueues
    let reference: FunctionReference?
    /// Set if the deliveries are results of the function, which go to a destination and not to its workers.
    let outlet: ResultOutlet?
    /// The errors of last attempts by their events, until their letters are made. A letter itself has only the message.
    var lastErrors: [UInt64: [UInt8]] = [:]
    private var latestClearance: Clearance?
    private static let maximumErrors: Int = 64
    private static let maximumErrorBytes: Int = 32 << 10
    private var workers: FunctionWorkers { queues.workers }
    private var arn: String { target.revision.target.arn }

    init(_ target: RuleTarget, host: any TargetHost, backend queues: InvocationQueues) {
        self.target = target
        self.host = host
        self.queues = queues
        let reference: FunctionReference? = ARN(target.revision.target.arn).flatMap(FunctionReference.init)
        let kind: ResultKind? = target.revision.isInvocation ? ResultKind(rawValue: target.revision.target.id) : nil
        self.reference = reference
        outlet = kind.flatMap { kind in reference.map { ResultOutlet(kind, of: $0.function, queues: queues) } }
    }

    static func covers(_ arn: ARN, backend: InvocationQueues) -> Bool { arn.service == "lambda" }

    static func scheduledInput(for arn: ARN) -> InputFormat { .json }

    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: InvocationQueues)
        -> PolicyResource?
    {
        FunctionReference(arn).map { host.resources.function($0).resource }
    }

    static func defaultAccess(to arn: ARN, host: any TargetHost) -> DefaultAccess? {
        FunctionReference(arn).map { host.resources.defaultAccess(to: $0.function) }
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        guard FunctionReference(request.arn) != nil else { throw .malformed("\(request.arn)") }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        guard FunctionReference(request.arn) != nil else { throw .malformedARN }
    }

    /// Whether a subscriber has chosen `REQUEST_RESPONSE`, to which the function's asynchronous settings do not apply.
    var isSynchronous: Bool { target.subscriber?.parameters["InvocationType"]?.string == "REQUEST_RESPONSE" }

    var isResting: Bool { outlet == nil && reference.map { !workers.hasRoom($0.function) } == true }

    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        guard var reference, !isSynchronous else { return target.retryPolicy }
        if target.revision.isInvocation {
            guard let qualifier = Function.qualifier(inTargetID: target.revision.target.id) else {
                return target.retryPolicy
            }
            reference.qualifier = qualifier
        }
        return queues.settings(of: reference)?.limiting(target.retryPolicy) ?? target.retryPolicy
    }

    var workerSlots: Int? {
        guard outlet == nil, let function = reference?.function else { return nil }
        let summary: WorkerSummary = workers.summary(of: function)
        return min(summary.idle + summary.running, workers.concurrency(of: function))
    }

    /// Why the function gets nothing from this target; nil when it may.
    func refusal(_ reference: FunctionReference) -> DeliveryFailure? {
        let owner = reference.function.account
        guard host.hosts(owner) else {
            return .permanent("NO_RESOURCE", "Function not found: \(arn). This cell does not host account \(owner).")
        }
        if host.resources.catalog.lacksQualifier(of: reference) {
            return .permanent("NO_RESOURCE", "Function not found: \(arn)")
        }
        // The caller of Invoke was asked when the invocation was accepted.
        if target.revision.isInvocation { return nil }
        let resource = host.resources.function(reference).resource
        return host.authorizer.refusal(
            of: Self.action,
            on: resource,
            withoutPolicy: host.resources.defaultAccess(to: reference.function),
            from: target
        )
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        guard let reference else {
            return report(.all(attempts.count, .failed(.permanent("NO_RESOURCE", "Function not found: \(arn)"))))
        }
        if let outlet { return outlet.attempt(attempts, report: report) }
        if target.subscriber != nil { return attempt(ofSubscriber: attempts, reference, report: report) }
        if let failure = refusal(reference) { return report(.all(attempts.count, .failed(failure))) }
        if target.revision.sendingFunction != nil { return store(attempts, for: reference, report: report) }
        let results = target.takePayloads(of: attempts, host: host) { index, payload in
            let key: SourceKey? = storedKey(of: payload)
            if let obstacle = key?.obstacle(in: host.keys) { return obstacle }
            let refusal: InvocationRefusal? = run(payload, of: reference) {
                report([DeliveryResult(index, $0.redacted(under: key))])
            }
            guard let refusal else { return nil }
            if refusal == .noWorker, workers.noteMissing(reference.function) {
                host.notice(.noWorker(function: arn))
            }
            return DeliveryOutcome(.returned(refusal), of: reference, workers)
        }
        if !results.isEmpty { report(results) }
    }

    /// Each invocation of a subscriber can have its own qualifier and time limit.
    private func attempt(
        ofSubscriber attempts: [DeliveryAttempt],
        _ common: FunctionReference,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let results: [DeliveryResult] = target.takePayloads(of: attempts, host: host) { index, payload in
            guard let reference = common.qualified(for: payload) else {
                return .failed(.permanent("INVALID_PARAMETER", "LambdaParameters.Qualifier is no version or alias."))
            }
            if let failure = refusal(reference) { return .failed(failure) }
            var timer: TimerToken?
            var finish: ((DeliveryOutcome) -> Void)? = { report([DeliveryResult(index, $0)]) }
            let refusal: InvocationRefusal? = run(payload, of: reference) { [host] outcome in
                if let timer { host.clock.cancel(timer) }
                finish.take()?(outcome)
            }
            if let refusal {
                if refusal == .noWorker, workers.noteMissing(reference.function) {
                    host.notice(.noWorker(function: arn))
                }
                return DeliveryOutcome(.returned(refusal), of: reference, workers)
            }
            if let record = payload.subscribed, record.isSynchronous, let timeout = record.timeout {
                timer = host.clock.schedule(after: timeout, for: .account(target.account)) { [workers] in
                    finish.take()?(DeliveryOutcome(.lost, of: reference, workers))
                }
            }
            return nil
        }
        if !results.isEmpty { report(results) }
    }

    /// Invocations wait in memory while all workers are busy.
    private func clearance(for reference: FunctionReference) -> Clearance {
        let isCommon: Bool = target.subscriber == nil || reference == self.reference
        if isCommon, let latestClearance, !latestClearance.isRevoked { return latestClearance }
        let made: Clearance = Clearance(of: self, dispatcher: queues.dispatcher) { [weak self] in
            guard let self else { return false }
            return refusal(reference) == nil
        }
        if isCommon { latestClearance = made }
        return made
    }

    private func run(
        _ payload: TargetPayload,
        of reference: FunctionReference,
        completion: @escaping (DeliveryOutcome) -> Void
    ) -> InvocationRefusal? {
        let invocation: Invocation = invocation(payload, of: reference)
        let settings: AsyncSettings? = isSynchronous ? nil : queues.settings(of: invocation.function)
        let ref: DeliveryRef = payload.attempt.ref
        let count: Int = Int(payload.attempt.attempts) + 1
        let limit: Int? = settings.map { min($0.retries, target.retryPolicy.maximumRetryAttempts) }
        let needsError: Bool = settings?.destination(.failure) != nil && count > limit ?? .max
        let settling: [DeliveryRef] = payload.attempt.source == .intake ? [ref] : []
        let clearance: Clearance = self.clearance(for: reference)
        return queues.run(invocation, under: settings, count: count, settling: settling, clearance: clearance) {
            [self] result, outcome in
            if result == .returned(.noRoom), clearance.isRevoked { return completion(.failed(.withdrawn)) }
            if needsError, case .failed(let error) = result, error.count <= Self.maximumErrorBytes {
                if lastErrors.count >= Self.maximumErrors { lastErrors = [:] }
                lastErrors[ref.event] = error
            }
            completion(outcome)
        }
    }

    /// The function is the destination of another one, whose records become asynchronous invocations.
    private func store(
        _ attempts: [DeliveryAttempt],
        for reference: FunctionReference,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let known: [DeliveryResult] = target.takePayloads(of: attempts, host: host) { index, payload in
            // The copy of another account is not under the key.
            let key: SourceKey? = reference.function.account == target.account ? payload.piped?.sourceKey : nil
            queues.accept(Array(payload.body), for: reference, traceHeader: payload.traceHeader, under: key) { result in
                guard case .failure(let fault) = result else { return report([DeliveryResult(index, .delivered)]) }
                report([DeliveryResult(index, .failed(DeliveryFailure(fault, of: reference.function)))])
            }
            return nil
        }
        if !known.isEmpty { report(known) }
    }

    func invocation(_ payload: TargetPayload, of reference: FunctionReference) -> Invocation {
        let id = Self.requestID(of: payload, for: target)
        // The payload of Invoke is no envelope, so no field is removed from it.
        let body = target.revision.isInvocation ? payload.attempt.event[payload.head.end...] : payload.body
        var invocation = Invocation(reference, requestID: id, payload: body)
        if target.revision.isInvocation {
            invocation.function = FunctionReference(reference.function, hops: payload.head.hops)
            invocation.requestID = payload.head.hops.dropFirst().first ?? id
        }
        let isProtected: Bool = host.keys.protects(target)
        invocation.sourceKey = isProtected ? SourceKey(of: target.revision, in: host.keys) : storedKey(of: payload)
        invocation.isUnderKey = isProtected || invocation.sourceKey != nil
        invocation.traceHeader = payload.traceHeader
        return invocation
    }

    /// The key that a stored invocation has from the result of another function.
    private func storedKey(of payload: TargetPayload) -> SourceKey? {
        target.revision.isInvocation ? SourceKey(hops: payload.head.hops, of: target.account) : nil
    }

    /// The id that the function sees. All attempts of a delivery have the same, as on AWS, also after a restart and after the
    /// account has moved to another cell: functions tell by it what they have done already.
    static func requestID(of payload: TargetPayload, for target: RuleTarget) -> String {
        if let record = payload.subscribed { return record.id }
        let (attempt, start) = (payload.attempt, payload.head.end)
        // The event's own id is in the first bytes of its content.
        let content = Fingerprint.of(attempt.event.prefix(start + 512))
        let revision = target.revision
        var place = "\(revision.bus.arn) \(revision.rule) \(revision.target.id)"
        // What a caller leaves to the cell has no id of its own, and may be the same several times.
        if revision.isInvocation { place = attempt.invocationIdentity }
        var generator = SeededGenerator(seed: Fingerprint.of(place.utf8, after: content))
        return EventID.make(using: &generator)
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        guard let reference else {
            return .failed(.permanent("NO_RESOURCE", "Function not found: \(arn)"))
        }
        if let failure = refusal(reference) { return .failed(failure) }
        let consequence = "the function is not invoked"
        return target.foresee(event, at: host.clock.wall, withoutText: consequence) { bytes in
            let reasons = ["an event of \(bytes.count) bytes"]
            if workers.isServed(reference.function) {
                return .delivered(reasons)
            }
            return .waiting(reasons + [workers.whyUnserved(reference)])
        }
    }
}

extension FunctionReference {
    /// The function with the qualifier that a subscriber's expression has given; nil if that is none.
    func qualified(for payload: TargetPayload) -> FunctionReference? {
        guard let qualifier = payload.subscribed?.parameter("Qualifier") else { return self }
        return ARN("\(function.arn):\(qualifier)").flatMap(FunctionReference.init)
    }
}

extension DeliveryOutcome {
    /// What an outcome of a function means for the delivery (spec: patterns §5.3, §5.4).
    init(_ outcome: InvocationOutcome, of reference: FunctionReference, _ workers: FunctionWorkers) {
        var arn: String { reference.arn }
        var failure: DeliveryFailure
        switch outcome {
        case .succeeded:
            self = .delivered
            return
        case .failed(let error):
            let error = FunctionError(error)
            failure = DeliveryFailure(
                code: error.isTimeout ? "TIMEOUT" : "ERROR_FROM_TARGET",
                message: error.description,
                isRetryable: true
            )
            failure.isOfEvent = true
        case .lost:
            let text = "The worker did not report the outcome of \(arn) in time."
            failure = DeliveryFailure(code: "TIMEOUT", message: text, isRetryable: true)
            failure.isOfEvent = true
        case .returned(.noWorker):
            let text = workers.whyUnserved(reference)
            failure = DeliveryFailure(code: "CONNECTION_FAILURE", message: text, isRetryable: true, isOwn: true)
        case .returned(.noRoom):
            let text = "All workers of \(arn) are busy."
            failure = DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true)
        case .returned(.moving):
            let text = "The account of \(arn) is moving to another cell, or is suspended."
            failure = DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true)
        }
        self = .failed(failure)
    }
}
