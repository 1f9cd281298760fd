import Authorization
import Cluster
import Delivery
import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// PutEvents to buses of remote cells: an entry is sent at once, and the caller gets the remote answer (spec: control §7.4).
extension EventRouter {
    /// A call with entries for remote cells; it is answered when every entry has a result.
    private final class Call {
        var results: [PutEventsResult?]
        var missing: Int
        private var completion: (([PutEventsResult]) -> Void)?
        var onEnd: (() -> Void)?

        init(_ count: Int, _ completion: @escaping ([PutEventsResult]) -> Void) {
            results = [PutEventsResult?](repeating: nil, count: count)
            missing = count
            self.completion = completion
        }

        /// Sets the result of an entry; only the first one counts.
        func note(_ result: PutEventsResult, _ index: Int) {
            guard results[index] == nil else { return }
            results[index] = result
            missing -= 1
            guard missing == 0 else { return }
            onEnd?()
            onEnd = nil
            completion?(results.compactMap { $0 })
            completion = nil
        }

        var open: [Int] { results.indices.filter { results[$0] == nil } }
    }

    /// Puts entries to buses of this cell and of remote cells.
    ///
    /// This cell does not store an entry for a remote cell, and refuses an entry that it cannot send. Events that must survive
    /// a broken link have to go to a bus of this cell with a rule that forwards them.
    func putAcrossCells(
        _ entries: [PutEventsEntry],
        _ paths: [IntakePath?],
        _ putter: EventPutter,
        _ attempt: PutAttempt?,
        by forwarder: PeerForwarder,
        completion: @escaping (Result<[PutEventsResult], PutEventsFailure>) -> Void
    ) {
        let call = Call(entries.count) { [self] results in
            countRefusals(results)
            if let attempt { attempt.call.succeed(attempt.accepted(results)) }
            let denials = results.compactMap(\.denial)
            // If policies refuse every entry, they refuse the call (spec: control §7.4).
            if let text = denials.first, denials.count == results.count { return completion(.failure(.denied(text))) }
            completion(.success(results))
        }
        let local = entries.indices.filter { !isRemote(paths[$0]) }
        let remote = entries.indices.filter { isRemote(paths[$0]) }
        // No attempt after the deadline, because the caller may put the event again by then, with another id.
        let deadline = context.clock.now + putTimeout
        let send = { [self] in
            for index in remote where call.results[index] == nil {
                guard let address = paths[index]?.destination else { continue }
                context.statistics.entries += 1
                putRemotely(entries[index], to: address, putter, attempt?.only([index]), by: forwarder, until: deadline)
                {
                    call.note($0, index)
                }
            }
        }
        if let attempt { reserveSequences(for: attempt.call, then: send) } else { send() }
        if !local.isEmpty {
            let refused = { (place: Int, result: PutEventsResult) in call.note(result, local[place]) }
            let part = attempt?.only(local)
            // A retry must wait for this write, even if the response does not.
            attempt?.call.hold()
            putLocally(local.map { entries[$0] }, local.map { paths[$0] }, putter, part, refused: refused) { result in
                defer { attempt?.call.end() }
                switch result {
                case .success(let results): for (index, result) in zip(local, results) { call.note(result, index) }
                case .failure(let failure):
                    for index in local { call.note(.internalFailure(failure.text), index) }
                }
            }
        }
        guard call.missing > 0 else { return }
        let timer = context.clock.schedule(after: putTimeout, for: .account(putter.account)) {
            for index in call.open {
                let text =
                    local.contains(index)
                    ? "The event was not written in time; it may be delivered all the same."
                    : "The cell of the bus did not respond in time; the event may have reached it."
                call.note(.internalFailure(text), index)
            }
        }
        // A timer that runs on would keep the call and its entries in memory.
        call.onEnd = { [clock = context.clock] in clock.cancel(timer) }
    }

    private var putTimeout: Duration { context.settings.peers?.putTimeout ?? .seconds(5) }

    private func putRemotely(
        _ entry: PutEventsEntry,
        to address: BusAddress,
        _ putter: EventPutter,
        _ attempt: PutAttempt?,
        by forwarder: PeerForwarder,
        until deadline: Timestamp,
        completion: @escaping (PutEventsResult) -> Void
    ) {
        switch compose(entry, putter, id: attempt?.id(of: 0)) {
        case .refused(let result): completion(result)
        case .event(let id, let envelope):
            let sequence = attempt?.sequence(of: 0) ?? context.store.nextSequence()
            // If this number were used again after a crash, the remote cell would take the later event for a duplicate.
            if let error = context.store.unreserved { return completion(.internalFailure(error.reason)) }
            var forward = ForwardEntry(
                id: DeliveryID(event: sequence, target: 0),
                sourceAccount: putter.account,
                principal: putter.arn,
                session: putter.session.isEmpty
                    ? context.decider.remoteSession(of: .principal(arn: putter.arn, account: putter.account))
                    : putter.session,
                bus: address.arn,
                traceHeader: entry.traceHeader ?? "",
                envelope: envelope
            )
            forward.arrival = putter.requestOrigin.arrival
            forwarder.forward(forward, to: address.account, deadline: deadline) { [self, forward] result in
                let told: Result<PeerVerdict, ForwardFailure> =
                    intake.rules.concealingMissingBus(in: result, on: forward)
                completion(answer(to: told, id: id, envelope, address, putter))
            }
        }
    }

    /// The result of an entry for a remote cell's verdict.
    private func answer(
        to result: Result<PeerVerdict, ForwardFailure>,
        id: String,
        _ envelope: [UInt8],
        _ address: BusAddress,
        _ putter: EventPutter
    ) -> PutEventsResult {
        let note = { [context] (reason: HistoryFact.Refusal.Reason) in
            let fingerprint = HistoryKey.fingerprint(id)
            context.history?.note(reason, envelope[...], fingerprint, bus: address.arn, sender: putter.name)
        }
        switch result {
        case .success(.accepted), .success(.duplicate):
            note(.takenElsewhere)
            return .accepted(id: id)
        case .success(.unknownBus):
            note(.unknownBus)
            context.statistics.unknownBus += 1
            context.notice(.unknownBus(bus: address.arn, caller: putter.arn, eventID: id))
            return self.result(ofMissingBus: address.name, id: id, putter)
        case .success(.denied(let text)):
            context.notice(.denied(bus: address.arn, reason: text))
            return .refused(code: PutEventsResult.denialCode, message: text)
        case .success(.throttled(_, let text)):
            return .refused(code: "ThrottlingException", message: text.isEmpty ? "Rate exceeded" : text)
        case .success(.malformed(let text)), .success(.tooLarge(let text)):
            return .refused(code: "InvalidArgument", message: text)
        case .success(.loop(let text)), .success(.notCovered(let text)), .success(.failed(let text)),
            .success(.target(_, let text)):
            return .internalFailure(text)
        case .success(.busPending):
            return .internalFailure("\(IntakeRefusal.pendingText(address.arn)) Put the event again later.")
        case .success(.notHosted):
            return .internalFailure("The cell that was asked does not host account \(address.account).")
        case .failure(let failure) where failure.isOwn:
            return .refused(code: "ThrottlingException", message: failure.message)
        case .failure(let failure): return .internalFailure(failure.message)
        }
    }
}

extension PutEventsResult {
    static let denialCode = "AccessDeniedException"

    static func internalFailure(_ message: String) -> PutEventsResult {
        .refused(code: "InternalFailure", message: message)
    }

    fileprivate var denial: String? {
        guard case .refused(Self.denialCode, let message) = self else { return nil }
        return message
    }
}
