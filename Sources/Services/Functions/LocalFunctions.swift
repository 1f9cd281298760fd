import Authorization
import Delivery
import EventModel
import Router
import SansIO

/// Lets other services invoke the functions of this cell.
final class LocalFunctions: FunctionPort {
    private let context: RouterContext
    private let workers: FunctionWorkers

    init(_ context: RouterContext, workers: FunctionWorkers) {
        self.context = context
        self.workers = workers
    }

    func function(named text: String, region: String, account: AccountID) -> FunctionFacts? {
        guard let reference = FunctionReference(text, region: region, account: account) else { return nil }
        var facts = FunctionFacts(
            resource: context.resources.function(reference).resource,
            unqualifiedARN: reference.function.arn,
            exists: context.catalog.state.contains(reference)
        )
        let version = context.catalog.state.version(reference)?.version
        facts.role = version?.role
        facts.timeout = version?.timeout ?? workers.summary(of: reference.function).timeout
        return facts
    }

    func whyUnserved(_ arn: String) -> String? {
        guard let reference = resolve(arn) else { return "Function not found: \(arn)" }
        guard workers.concurrency(of: reference.function) > 0 else { return "The reserved concurrency of \(arn) is 0." }
        return workers.isServed(reference.function) ? nil : workers.whyUnserved(reference)
    }

    func workerCount(_ arn: String) -> Int {
        guard let function = resolve(arn)?.function else { return 0 }
        let summary = workers.summary(of: function)
        return min(summary.idle + summary.running, workers.concurrency(of: function))
    }

    func invoke(
        _ arn: String,
        requestID: String,
        payload: [UInt8],
        traceHeader: String,
        isUnderKey: Bool,
        under clearance: @autoclosure () -> Clearance,
        completion: @escaping (FunctionResult) -> Void
    ) {
        guard let reference = resolve(arn) else {
            return context.clock.yield(for: context.clock.turns.owner) {
                completion(.unserved("Function not found: \(arn)"))
            }
        }
        var invocation = Invocation(reference, requestID: requestID, payload: payload[...])
        invocation.traceHeader = traceHeader
        invocation.isUnderKey = isUnderKey
        invocation.wantsAnswer = true
        let finish = { [workers] (outcome: InvocationOutcome) in
            completion(FunctionResult(outcome, of: reference, workers))
        }
        guard let refusal = workers.invoke(invocation, under: clearance(), completion: finish) else { return }
        context.clock.yield(for: context.clock.turns.owner) { finish(.returned(refusal)) }
    }

    func observe(_ observer: @escaping (String) -> Void) { workers.observers.append(observer) }

    private func resolve(_ arn: String) -> FunctionReference? {
        ARN(arn).flatMap(FunctionReference.init).flatMap { context.catalog.state.lacksQualifier(of: $0) ? nil : $0 }
    }
}

extension FunctionResult {
    fileprivate init(_ outcome: InvocationOutcome, of reference: FunctionReference, _ workers: FunctionWorkers) {
        var reason: QuotingText = QuotingText(plain: "")
        if case .failed(let failure) = DeliveryOutcome(outcome, of: reference, workers) { reason = failure.message }
        switch outcome {
        case .succeeded(let response): self = .succeeded(response)
        case .failed, .lost: self = .failed(reason)
        case .returned(.noWorker): self = .unserved(reason.withoutQuotes)
        case .returned(.noRoom), .returned(.moving): self = .throttled(reason.withoutQuotes)
        }
    }
}
