import Accounting
import Delivery
import EventModel
import Router
import SansIO
import StorePorts

/// Stores what functions have yet to do: asynchronous invocations, and the results that go to their destinations.
///
/// Both are deliveries to target revisions that belong to the function, so they wait, are retried, are kept and move like those of
/// rules. A function has one revision for invocations without ``AsyncSettings``, one for each qualifier with them, because a retry
/// policy belongs to a revision, and one for each ``ResultKind``.
final class InvocationQueues {
    typealias Completion = (Result<Void, FunctionFault>) -> Void

    /// A delivery to store.
    struct Entry {
        /// The ID of the revision's target.
        let targetID: String
        let event: StoredEvent
    }

    /// What AWS does for a function without settings of its own: two retries within six hours.
    private static let retries: JSONValue = .object([
        "MaximumRetryAttempts": .integer(InvokeConfig.retryRange.upperBound),
        "MaximumEventAgeInSeconds": .integer(InvokeConfig.ageRange.upperBound),
    ])

    let workers: FunctionWorkers
    let context: RouterContext
    let dispatcher: TargetDispatcher
    private let intake: BusIntake

    init(_ router: EventRouter, workers: FunctionWorkers) {
        self.workers = workers
        context = router.context
        dispatcher = router.targets
        intake = router.intake
    }

    func settings(of reference: FunctionReference) -> AsyncSettings? {
        context.catalog.state.asyncSettings(of: reference)
    }

    /// Stores an invocation. Its hops are its qualifier, or an empty text, then the request ID that it brings along, and its key.
    func accept(
        _ payload: [UInt8],
        for reference: FunctionReference,
        traceHeader: String,
        requestID: String? = nil,
        under key: SourceKey? = nil,
        completion: @escaping Completion
    ) {
        var hops: [String] = reference.qualifier.map { [$0] } ?? []
        var targetID: String = Function.plainTargetID
        if settings(of: reference) != nil {
            targetID = Function.targetID(of: reference.qualifier ?? FunctionVersion.latest)
            if let requestID { hops = [reference.qualifier ?? "", requestID] }
        }
        if let key {
            hops = [reference.qualifier ?? "", requestID ?? EventID.make(using: &context.generator), key.hop]
        }
        let event: StoredEvent = StoredEvent(hops: hops, traceHeader: traceHeader, envelope: payload)
        admit(Entry(targetID: targetID, event: event), of: reference.function, completion: completion)
    }

    /// Stores new work, if the account and the node have the capacity.
    func admit(_ entry: Entry, of function: FunctionAddress, completion: @escaping Completion) {
        guard !context.isDraining else {
            return completion(.failure(.throttled("The node is draining and takes nothing new.")))
        }
        let size: Int = entry.event.envelope.count
        let usage: AccountUsage = context.ledger[function.account]
        if let excess = usage.excess(storing: size) ?? usage.excess(writing: size) {
            return completion(.failure(.throttled(excess.description)))
        }
        guard intake.hasRoom() else { return completion(.failure(.throttled("Too much is being written now."))) }
        store([entry], of: function, settling: [], completion: completion)
    }

    /// Stores deliveries with one write, which also settles those that they replace.
    func store(
        _ entries: [Entry],
        of function: FunctionAddress,
        settling: [DeliveryRef],
        completion: @escaping Completion
    ) {
        assert(!entries.isEmpty, "a write has deliveries")
        let present: Function? = context.catalog.state.functions[function]
        var records: [IntakeRecord] = []
        for entry in entries {
            guard let key = present?.targetKey(entry.targetID) else {
                return createTargets(entries.map(\.targetID), of: function) { [self] result in
                    guard case .success = result else { return completion(result) }
                    store(entries, of: function, settling: settling, completion: completion)
                }
            }
            records.append(IntakeRecord(acceptedAt: context.clock.now, event: entry.event.encoded, targets: [key]))
        }
        guard !context.catalog.state.paused.contains(function.account) else {
            let notice: String? = context.suspensionNotice(of: function.account)
            return completion(
                .failure(.throttled(notice ?? "The account of \(function.arn) is moving to another cell."))
            )
        }
        append(records, of: function, settling: settling, completion: completion)
    }

    /// Whether the account is above its quota while records of successes wait. Further successes would add to them.
    func isCongested(_ function: FunctionAddress) -> Bool {
        guard let key = context.catalog.state.functions[function]?.targetKey(ResultKind.success.rawValue) else {
            return false
        }
        return context.ledger[function.account].excess(storing: 1) != nil && !dispatcher.delivery.isDrained(key)
    }

    private func createTargets(_ ids: [String], of function: FunctionAddress, completion: @escaping Completion) {
        let catalog: Catalog = context.catalog
        catalog.changeFunctions(of: function.account, completion) { state throws(FunctionFault) in
            guard var changed = state.functions[function] else { throw .noSuchFunction }
            var deltas: [CatalogDelta] = []
            // An earlier change may have created some meanwhile.
            for id in ids where changed.targetKey(id) == nil {
                let key: UInt64 = catalog.nextKey()
                var definition: JSONObject = ["Id": .string(id), "Arn": .string(function.arn)]
                if ResultKind(rawValue: id) == nil { definition["RetryPolicy"] = Self.retries }
                let target: Target = Target(key: key, id: id, arn: function.arn, definition: definition)
                let rule: String = TargetRevision.invocationRule
                deltas.append(.revision(key: key, TargetRevision(bus: function.defaultBus, rule: rule, target: target)))
                if id == Function.plainTargetID { changed.invocations = key } else { changed.targets[id] = key }
            }
            return (deltas.isEmpty ? [] : deltas + [.function(function, changed)], ())
        }
    }

    private func append(
        _ records: [IntakeRecord],
        of function: FunctionAddress,
        settling: [DeliveryRef],
        completion: @escaping Completion
    ) {
        let size: Int = records.reduce(0) { $0 + $1.event.count }
        let usage: AccountUsage = context.ledger[function.account]
        usage.store(size)
        usage.write(size)
        context.appending.add(records, bytes: size, byTarget: false)
        let write = context.writes.begin()
        context.store.append(records, settling: settling) { [self] result in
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
                context.books[function.defaultBus, default: BusBook()].created += UInt64(records.count)
                completion(.success(()))
                dispatcher.delivery.accept(records, sequences)
            }
        }
    }
}

extension FunctionAddress {
    /// The bus in whose book the function's own deliveries count.
    fileprivate var defaultBus: BusAddress {
        BusAddress(region: region, account: account, name: BusAddress.defaultName)
    }
}

extension DeliveryFailure {
    /// Why a delivery could not be replaced by one of a function. Only what the store can never take uses up an attempt.
    init(_ fault: FunctionFault, of function: FunctionAddress) {
        switch fault {
        case .store(let error): self.init(error)
        case .noSuchFunction: self = .permanent("NO_RESOURCE", "Function not found: \(function.arn)")
        case .throttled(let text), .invalid(let text):
            self.init(code: "THROTTLING", message: text, isRetryable: true, isOwn: true, retryAfter: .seconds(5))
        default: self = .permanent("INTERNAL_ERROR", "\(function.arn) cannot store the event: \(fault)")
        }
    }
}
