import Accounting
import Authorization
import Delivery
import EventModel
import Polling
import Queues
import Router
import ServiceKit

/// The function of a mapping. It is resolved for each use, so the mapping follows its role and its aliases.
final class MappedFunction: BatchHandler {
    private let arn: String
    private let key: ResourceKey
    private let queue: QueueKey
    private let reportsItemFailures: Bool
    private weak var router: EventRouter?
    private let functions: any FunctionPort

    init(_ mapping: Mapping, at key: ResourceKey, router: EventRouter, functions: any FunctionPort) {
        arn = mapping.function
        queue = mapping.queue
        reportsItemFailures = mapping.reportsItemFailures
        self.key = key
        self.router = router
        self.functions = functions
    }

    /// A moved row could name a function of another account, whose policy a mapping does not check.
    private var facts: FunctionFacts? {
        let found = functions.function(named: arn, region: key.region, account: key.account)
        return found?.exists == true && found?.resource.account == key.account ? found : nil
    }

    private var missing: DeliveryFailure { .permanent("NO_RESOURCE", "Function not found: \(arn)") }

    var reader: QueueReader? {
        guard let facts, let role = facts.role else { return nil }
        return QueueReader(
            role: role,
            session: String(facts.unqualifiedARN.split(separator: ":").last ?? ""),
            account: key.account,
            service: "lambda.amazonaws.com",
            sourceARN: facts.unqualifiedARN
        )
    }

    var capacity: Result<Int, DeliveryFailure> {
        guard facts != nil else { return .failure(missing) }
        if let reason = functions.whyUnserved(arn) { return .failure(Self.failure("NO_WORKER", reason)) }
        return .success(max(1, functions.workerCount(arn)))
    }

    /// The permission to read the queue is the only one that a mapping needs.
    var refusalAfterWait: DeliveryFailure? {
        guard let router, let reader else { return missing }
        return reader.refusal(toReceiveFrom: queue, in: router)
    }

    func handle(_ batch: [PolledMessage], completion: @escaping (BatchOutcome) -> Void) {
        guard let router else { return completion(.failed(missing)) }
        // The payload, and its copy in the response to a worker.
        let bytes = batch.reduce(0) { $0 + 2 * $1.encoded.count }
        router.ledger.memory[key.account].reserve(bytes, for: .rendered) { [self] reservation in
            invoke(batch) { outcome in
                reservation.resize(to: 0)
                completion(outcome)
            }
        }
    }

    private func invoke(_ batch: [PolledMessage], completion: @escaping (BatchOutcome) -> Void) {
        guard let router else { return completion(.failed(missing)) }
        var payload = Array(#"{"Records":["#.utf8)
        for (index, message) in batch.enumerated() {
            if index > 0 { payload.append(UInt8(ascii: ",")) }
            payload += message.encoded
        }
        payload += "]}".utf8
        let ids = reportsItemFailures ? batch.map(\.id) : nil
        let requestID = EventID.make(using: &router.context.generator)
        let trace = batch.count == 1 ? batch[0].traceHeader : nil
        var withdrawal: DeliveryFailure?
        func clearance() -> Clearance {
            Clearance { [self] in
                withdrawal = refusalAfterWait
                return withdrawal == nil
            }
        }
        functions.invoke(
            arn,
            requestID: requestID,
            payload: payload,
            traceHeader: trace ?? "",
            isUnderKey: router.hasTenantKey(queue),
            under: clearance()
        ) { result in
            switch result {
            case .succeeded(let response):
                completion(ids.map { BatchOutcome(response: response, messageIDs: $0) } ?? .succeeded)
            case .failed(let reason):
                completion(.failed(DeliveryFailure(code: "FUNCTION_ERROR", text: reason, isRetryable: true)))
            case .unserved(let reason): completion(.failed(Self.failure("NO_WORKER", reason)))
            case .throttled(let reason): completion(.failed(withdrawal ?? Self.failure("THROTTLING", reason)))
            }
        }
    }

    private static func failure(_ code: String, _ message: String) -> DeliveryFailure {
        DeliveryFailure(code: code, message: message, isRetryable: true)
    }
}
