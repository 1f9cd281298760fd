import Accounting
import Delivery
import EventModel
import Queues
import SansIO
import ServiceKit
import StorePorts

/// PutEvents (spec: patterns §1).
extension EventRouter {
    /// Takes in the entries of a call, and answers when every accepted event is durable.
    ///
    /// - Parameters:
    ///   - entries: the entries, already within the limits of number and size.
    ///   - putter: the caller.
    ///   - completion: receives a result for each entry in order, or why the whole call failed.
    public func putEvents(
        _ entries: [PutEventsEntry],
        by putter: EventPutter,
        completion: @escaping (Result<[PutEventsResult], PutEventsFailure>) -> Void
    ) {
        context.statistics.putEventsCalls += 1
        // The answer waits for the disk. The entries need not, and the memory of this call is soon used for the next one.
        let (count, bytes) = (entries.count, entries.size)
        let report = { [context] (result: Result<[PutEventsResult], PutEventsFailure>) in
            if case .failure = result { context.statistics.putEventsRefused += 1 }
            context.metrics.putEvents(count, bytes: bytes, by: putter, result)
            completion(result)
        }
        authorize(entries, putter, completion: report)
    }

    private func authorize(_ entries: [PutEventsEntry], _ putter: EventPutter, completion: @escaping PutCompletion) {
        let account = putter.account
        // A retry learns what has succeeded, also while nothing new is taken.
        if let overload, putter.token.map({ callMemory.knows($0, by: account, in: account) }) != true {
            return completion(.failure(overload))
        }
        let paths = paths(of: entries, putter)
        if let denial = denial(entries, paths) { return completion(.failure(.denied(denial))) }
        guard let token = putter.token else { return route(entries, paths, putter, nil, completion: completion) }
        let (again, count) = ({ [self] in authorize(entries, putter, completion: completion) }, entries.count)
        putOnce(token, (account, account), count: count, again: again, completion: completion) { attempt, finish in
            if let overload { return finish(.failure(overload)) }
            guard attempt.call.isRetry else { return route(entries, paths, putter, attempt, completion: finish) }
            let places = attempt.places
            // If the account of a bus has moved to this cell, an entry may have reached it in the other one.
            if attempt.call.sequence != 0, !places.allSatisfy({ isRemote(paths[$0]) }) {
                callMemory.statistics.inDoubt += 1
            }
            route(places.map { entries[$0] }, places.map { paths[$0] }, putter, attempt, completion: finish)
        }
    }

    private func route(
        _ entries: [PutEventsEntry],
        _ paths: [IntakePath?],
        _ putter: EventPutter,
        _ attempt: PutAttempt?,
        completion: @escaping PutCompletion
    ) {
        if let excess = excess(paths) { return completion(.failure(.overQuota(excess))) }
        if let forwarder, paths.contains(where: isRemote) {
            putAcrossCells(entries, paths, putter, attempt, by: forwarder, completion: completion)
        } else {
            putLocally(entries, paths, putter, attempt) { [self] result in
                if case .success(let results) = result { countRefusals(results) }
                completion(result)
            }
        }
    }

    /// Counts the refusals in an answer. A result that comes after an entry has timed out is not part of the answer.
    func countRefusals(_ results: [PutEventsResult]) {
        context.statistics.failedEntries += UInt64(results.count(where: \.isRefused))
    }

    package func isRemote(_ path: IntakePath?) -> Bool {
        path.map { context.isRemote($0.destination.account) } ?? false
    }

    /// The path of each entry; entries for the same bus share one. Nil where an entry names no bus.
    private func paths(of entries: [PutEventsEntry], _ putter: EventPutter) -> [IntakePath?] {
        var known: [IntakePath] = []
        var paths: [IntakePath?] = []
        paths.reserveCapacity(entries.count)
        for index in entries.indices {
            let reference = entries[index].bus
            // Most entries name the same bus as the one before.
            if index > 0, reference == entries[index - 1].bus {
                paths.append(paths[index - 1])
            } else if let address = BusAddress(reference: reference, region: putter.region, account: putter.account) {
                let former = known.last { $0.destination == address }
                let path = former ?? IntakePath(to: address, by: putter.sender)
                path.callWork = putter.work
                known.append(path)
                paths.append(path)
            } else {
                paths.append(nil)
            }
        }
        return paths
    }

    /// Asks the policies once about each addressed bus; one refusal refuses the whole call (spec: patterns §1.8).
    private func denial(_ entries: [PutEventsEntry], _ paths: [IntakePath?]) -> String? {
        for (index, path) in paths.enumerated() {
            guard let path, paths.firstIndex(where: { $0 === path }) == index else { continue }
            let own = { entries.indices.filter { paths[$0] === path } }
            let failure = intake.rules.denial(
                ofCallBy: path,
                sources: own().map { entries[$0].source },
                detailTypes: own().map { entries[$0].detailType }
            )
            guard let failure else { continue }
            if context.catalog.place(path.destination) != nil {
                context.books[path.destination, default: BusBook()].denied += 1
            }
            context.notice(.denied(bus: path.bus, reason: failure.message.withoutQuotes))
            return failure.message.withoutQuotes
        }
        return nil
    }

    /// Why the account that owns the buses may write nothing more now. Asked before any event is written or matched, because
    /// whoever floods the node comes again at once.
    private func excess(_ paths: [IntakePath?]) -> QuotaExcess? {
        guard let account = paths.first??.destination.account, context.catalog.state.accounts.contains(account),
            paths.allSatisfy({ $0?.destination.account == account })
        else { return nil }
        return context.ledger[account].excess(writing: 1)
    }

    /// Takes in entries for buses of this cell. `refused` is called for each refused entry before the others are written.
    func putLocally(
        _ entries: [PutEventsEntry],
        _ paths: [IntakePath?],
        _ putter: EventPutter,
        _ attempt: PutAttempt?,
        refused: (Int, PutEventsResult) -> Void = { _, _ in },
        completion: @escaping (Result<[PutEventsResult], PutEventsFailure>) -> Void
    ) {
        context.statistics.entries += UInt64(entries.count)
        var batch = IntakeBatch(now: context.clock.now, isWhole: true, capacity: entries.count)
        context.lastLiveEvent = batch.now
        var results: [PutEventsResult] = []
        results.reserveCapacity(entries.count)
        for (entry, path) in zip(entries, paths) {
            results.append(take(entry, id: attempt?.id(of: results.count), path, putter, into: &batch))
        }
        for (index, result) in results.enumerated() where result.isRefused { refused(index, result) }
        // Clients repeat a call that fails as a whole, but not single entries.
        if let refusals = batch.overQuota, refusals.count == entries.count {
            return completion(.failure(.overQuota(refusals.excess)))
        }
        let accepted = attempt?.accepted(results) ?? []
        intake.append(batch, noting: attempt?.call.note(after: accepted)) { [self, batch] result in
            if case .success = result { attempt?.call.succeed(accepted) }
            let answer = { completion(result.map { results }.mapError(PutEventsFailure.store)) }
            guard case .success = result else { return answer() }
            if let endpoint = endpoint(behindWith: batch, of: putter.account) {
                heldPuts.hold(for: endpoint, answer)
            } else if let lag = intake.laggingQueues(of: batch) {
                queues.answerProducer(putter.account, of: lag.worst, among: lag.count, writingSince: batch.now, answer)
            } else {
                answer()
            }
        }
    }

    /// The endpoint for which the answer to a call waits: it gets events of the caller's own account faster than it can take them.
    private func endpoint(behindWith batch: IntakeBatch, of account: AccountID) -> UInt64? {
        let isBehind = { [self] (key: UInt64) in
            targets.isCatchingUp(key) && context.catalog.state.revision(key)?.bus.account == account
        }
        // The wait must not make the account reach its quota.
        guard let endpoint = batch.firstTarget(where: isBehind), context.ledger[account].hasCallsToSpare else {
            return nil
        }
        return endpoint
    }

    private func take(
        _ entry: PutEventsEntry,
        id given: String?,
        _ path: IntakePath?,
        _ putter: EventPutter,
        into batch: inout IntakeBatch
    ) -> PutEventsResult {
        // The event is composed in its stored form, so that it is written only once.
        let head = StoredEvent.head(traceHeader: entry.traceHeader ?? "")
        let id: String
        let bytes: [UInt8]
        switch compose(entry, putter, id: given, after: head) {
        case .refused(let result): return result
        case .event(let made, let stored): (id, bytes) = (made, stored)
        }
        guard let path else {
            context.statistics.unknownBus += 1
            let (text, fingerprint) = (bytes[head.count...], HistoryKey.fingerprint(id))
            context.history?.note(.unknownBus, text, fingerprint, bus: entry.bus ?? "", sender: putter.name)
            context.notice(.unknownBus(bus: entry.bus ?? "", caller: putter.arn, eventID: id))
            return result(ofMissingBus: entry.bus ?? "", id: id, putter)
        }
        let event = ArrivingEvent(bytes: bytes, start: head.count, id: id)
        switch intake.take(event, by: path, into: &batch) {
        case .refused(.unknownBus), .refused(.notHosted):
            return result(ofMissingBus: path.destination.name, id: id, putter)
        case .unmatched where putter.refusesDiscard && path.destination.account == putter.account:
            return .refused(code: "InvalidArgument", message: "No rule of the bus has a target for the event.")
        case .taken, .unmatched, .duplicate: return .accepted(id: id)
        case .refused(.queueFull(let target)):
            return .refused(code: "ThrottlingException", message: "The queue for \(target) is full.")
        case .refused(.overQuota(let excess)):
            return .refused(code: "ThrottlingException", message: excess.description)
        case .refused(.later) where path.callWork?.isExhausted == true:
            let text = WorkBudget.excess("Matching the events of the call") + ". Put this event again."
            return .refused(code: "ThrottlingException", message: text)
        case .refused(.later), .refused(.underWay), .refused(.pending):
            let text: String = context.suspensionNotice(of: path.destination.account) ?? "Rate exceeded"
            return .refused(code: "ThrottlingException", message: text)
        case .refused(.denied(let failure)), .refused(.loop(let failure)):
            return .refused(code: PutEventsResult.denialCode, message: failure.message.withoutQuotes)
        case .refused(.key(let fault)): return .refused(code: fault.code, message: fault.detail)
        case .refused(.tooComplex): return .refused(code: "InvalidArgument", message: IntakeRefusal.complexityReason)
        case .refused(.unreadable): return .internalFailure("The event cannot be read back.")
        }
    }

    /// EventBridge acknowledges and discards an event for a bus that does not exist (spec: patterns §1.9).
    func result(ofMissingBus name: String, id: String, _ putter: EventPutter) -> PutEventsResult {
        guard !isStrict || putter.refusesDiscard else { return .accepted(id: id) }
        // A redrive groups its letters by this text.
        let advice: String = putter.refusesDiscard ? "" : advice(onEvent: id)
        return .refused(code: "ResourceNotFoundException", message: "Event bus \(name) does not exist.\(advice)")
    }

    /// The end of the message about a refused event that the history has recorded.
    package func advice(onEvent id: String) -> String {
        history == nil ? "" : " For a remedy, run: busbar explain \(id)"
    }

    /// The event of an entry, or why the entry is refused.
    enum Composition {
        case event(id: String, envelope: [UInt8])
        case refused(PutEventsResult)
    }

    /// Writes the event of an entry after `head`, unless the entry is refused.
    func compose(_ entry: PutEventsEntry, _ putter: EventPutter, id: String? = nil, after head: [UInt8] = [])
        -> Composition
    {
        if let fault = entry.fault { return .refused(fault) }
        let id = id ?? EventID.make(using: &context.generator)
        let ownTime = entry.time.map { EventOrigin(account: putter.account, time: $0, region: putter.region) }
        let envelope = EventEnvelope(
            id: id,
            detailType: entry.detailType,
            source: entry.source,
            origin: ownTime ?? putter.origin,
            resources: entry.resources
        )
        guard var bytes = try? envelope.bytes(detail: entry.detail, isCompact: entry.isDetailCompact, after: head)
        else {
            return .refused(.refused(code: "MalformedDetail", message: "Detail is malformed."))
        }
        guard !entry.source.utf8.starts(with: "aws.".utf8) || putter.isEventSource(entry.source) else {
            let message = "Not authorized for the source."
            return .refused(.refused(code: "NotAuthorizedForSourceException", message: message))
        }
        if let attributes = entry.cloudAttributes { CloudEventField.append(attributes, to: &bytes) }
        // A longer event would be accepted here, and then refused by every target.
        guard bytes.count - head.count <= Quotas.maximumEventBytes else {
            let message = "The event is longer than \(Quotas.maximumEventBytes) bytes as JSON text."
            return .refused(.refused(code: "InvalidArgument", message: message))
        }
        return .event(id: id, envelope: bytes)
    }
}
