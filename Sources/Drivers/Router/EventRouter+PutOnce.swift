import EventModel
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// The entries of a call that an attempt must put.
struct PutAttempt {
    let call: CallAttempt
    /// The place of each entry in the call.
    let places: [Int]

    func id(of index: Int) -> String { call.eventID(of: places[index]) }

    /// See ``EventRouter/reserveSequences(for:then:)``.
    func sequence(of index: Int) -> UInt64? { call.sequence == 0 ? nil : call.sequence + UInt64(places[index]) }

    func only(_ indices: [Int]) -> PutAttempt { PutAttempt(call: call, places: indices.map { places[$0] }) }

    /// The places of the accepted entries.
    func accepted(_ results: [PutEventsResult]) -> [Int] {
        results.contains { $0.isRefused }
            ? results.indices.filter { !results[$0].isRefused }.map { places[$0] } : places
    }
}

extension CallAttempt {
    fileprivate func eventID(of index: Int) -> String {
        let (high, low) = id(of: index)
        return EventID.text(high: high, low: low)
    }
}

/// Lets the attempts of a call put each of its events once (decision note 0060).
extension EventRouter {
    typealias PutCompletion = (Result<[PutEventsResult], PutEventsFailure>) -> Void

    /// The calls of the last five minutes.
    package var callMemory: CallMemory { context.callMemory }

    /// Why no new events are taken now.
    var overload: PutEventsFailure? { context.isDraining ? .draining : intake.hasRoom() ? nil : .throttled }

    /// Runs an attempt of an authorized call, and completes with a result for every entry.
    ///
    /// - Parameters:
    ///   - token: identifies the call.
    ///   - accounts: the caller, and the account that keeps the record.
    ///   - count: the number of entries.
    ///   - again: begins the call anew after a wait, during which policies and routes may have changed.
    ///   - completion: receives the results.
    ///   - put: puts the entries that have not succeeded yet.
    func putOnce(
        _ token: CallToken,
        _ accounts: (caller: AccountID, keeper: AccountID),
        count: Int,
        again: @escaping () -> Void,
        completion: @escaping PutCompletion,
        put: (PutAttempt, @escaping PutCompletion) -> Void
    ) {
        guard intake.takesNotes else {
            return intake.prepareNotes { result in
                if case .failure(let error) = result { completion(.failure(.store(error))) } else { again() }
            }
        }
        let call: CallAttempt
        switch callMemory.begin(token, by: accounts.caller, in: accounts.keeper, entries: count) {
        case .keyReused: return completion(.failure(.keyReused))
        case .wait(let first): return first.whenEnded(again)
        case .run(let attempt): call = attempt
        }
        let places = call.isRetry ? (0..<count).filter { !call.hasSucceeded($0) } : Array(0..<count)
        let finish: PutCompletion = { result in
            completion(places.count == count ? result : Self.merge(result, at: places, count: count, call))
            call.end()
        }
        if places.isEmpty { finish(.success([])) } else { put(PutAttempt(call: call, places: places), finish) }
    }

    /// Adds the entries of earlier attempts. The call does not fail as a whole, because that would say that none has succeeded.
    private static func merge(
        _ result: Result<[PutEventsResult], PutEventsFailure>,
        at places: [Int],
        count: Int,
        _ call: CallAttempt
    ) -> Result<[PutEventsResult], PutEventsFailure> {
        var results = (0..<count).map { PutEventsResult.accepted(id: call.eventID(of: $0)) }
        for (index, place) in places.enumerated() {
            results[place] =
                switch result {
                case .success(let new): new[index]
                case .failure(.denied(let text)): .refused(code: PutEventsResult.denialCode, message: text)
                case .failure(.store(let error)) where error.code != .full:
                    .internalFailure(PutEventsFailure.store(error).text)
                case .failure(let failure): .refused(code: "ThrottlingException", message: failure.text)
                }
        }
        return .success(results)
    }

    /// Gives the entries of a call store sequences that its retries use again, so that the receivers recognize them.
    ///
    /// It completes also if the record cannot be written. A retry after a crash may then repeat the events.
    func reserveSequences(for call: CallAttempt, then: @escaping () -> Void) {
        guard call.sequence == 0 else { return then() }
        let sequences = (0..<call.entries).map { _ in context.store.nextSequence() }
        guard let first = sequences.first, sequences.last == first + UInt64(sequences.count - 1),
            context.store.unreserved == nil
        else { return then() }
        call.sequence = first
        call.succeed([])
        guard let note = context.duplicates.record(note: call.note(after: []), at: context.clock.now) else {
            return then()
        }
        context.store.append([note], settling: []) { [context] result in
            if let sequence = try? result.get().first { context.duplicates.appended(sequence, note, WindowRecord()) }
            then()
        }
    }
}
