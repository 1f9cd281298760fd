import Accounting
import Delivery
import EventModel
import Router
import SansIO
import StorePorts

/// Invocations that callers leave to this cell: Invoke with the type `Event`.
///
/// Each function has a target revision of its own for them, so that they wait, are retried and move like the deliveries of rules.
extension FunctionCatalog {
    /// What AWS does for a function without settings of its own: two retries within six hours.
    private static let retries: JSONValue = .object([
        "MaximumRetryAttempts": 2, "MaximumEventAgeInSeconds": 21_600,
    ])

    /// Accepts an invocation. Completes when it is durable; a worker gets it afterwards.
    ///
    /// - Parameters:
    ///   - payload: the event.
    ///   - reference: the function, which must exist.
    ///   - traceHeader: the trace header, or empty.
    ///   - completion: receives nothing, or why the invocation is not accepted.
    public func accept(
        _ payload: [UInt8],
        for reference: FunctionReference,
        traceHeader: String = "",
        completion: @escaping (Result<Void, FunctionFault>) -> Void
    ) {
        guard !router.isDraining else {
            return completion(.failure(.throttled("The node is draining and takes nothing new.")))
        }
        invocationTarget(of: reference.function) { [self] result in
            switch result {
            case .failure(let fault): completion(.failure(fault))
            case .success(let key):
                let hops = reference.qualifier.map { [$0] } ?? []
                let event = StoredEvent(hops: hops, traceHeader: traceHeader, envelope: payload)
                let record = IntakeRecord(acceptedAt: context.clock.now, event: event.encoded, targets: [key])
                append(record, of: reference.function, completion: completion)
            }
        }
    }

    /// The key of the function's target revision for accepted invocations, which the first one creates.
    private func invocationTarget(
        of function: FunctionAddress,
        completion: @escaping (Result<UInt64, FunctionFault>) -> Void
    ) {
        if let key = self.function(function)?.invocations { return completion(.success(key)) }
        perform(for: function.account, completion) { [self] state throws(FunctionFault) in
            guard var changed = state.functions[function] else { throw .noSuchFunction }
            // An earlier change may have created it meanwhile.
            if let key = changed.invocations { return ([], key) }
            let key = catalog.nextKey()
            let definition: JSONObject = ["Id": "invoke", "Arn": .string(function.arn), "RetryPolicy": Self.retries]
            let target = Target(key: key, id: "invoke", arn: function.arn, definition: definition)
            let bus = BusAddress(region: function.region, account: function.account, name: BusAddress.defaultName)
            changed.invocations = key
            let revision = TargetRevision(bus: bus, rule: TargetRevision.invocationRule, target: target)
            return ([.revision(key: key, revision), .function(function, changed)], key)
        }
    }

    private func append(
        _ record: IntakeRecord,
        of function: FunctionAddress,
        completion: @escaping (Result<Void, FunctionFault>) -> Void
    ) {
        let size = record.event.count
        let usage = router.ledger[function.account]
        if let excess = usage.excess(storing: size) ?? usage.excess(writing: size) {
            return completion(.failure(.throttled(excess.description)))
        }
        guard router.intake.hasRoom() else { return completion(.failure(.throttled("Too much is being written now."))) }
        usage.store(size)
        usage.write(size)
        context.appending.add([record], bytes: size, byTarget: false)
        let write = context.writes.begin()
        context.store.append([record], settling: []) { [self] result in
            defer { context.writes.end(write) }
            context.appending.remove(bytes: size)
            defer {
                usage.store(-size)
                usage.write(-size)
            }
            switch result {
            case .failure(let error):
                context.notice(.storeFailed(error))
                completion(.failure(.store(error)))
            case .success(let sequences):
                let bus = BusAddress(region: function.region, account: function.account, name: BusAddress.defaultName)
                context.books[bus, default: BusBook()].created += 1
                completion(.success(()))
                router.targets.delivery.accept([record], sequences)
            }
        }
    }
}
