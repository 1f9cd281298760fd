import EventModel
import SansIO
import ServiceKit

/// Events of partner event sources (spec: control §4.11). The caller has checked the partner and the state of the source.
extension EventRouter {
    /// Takes entries into a partner bus of this cell, and completes when they are durable.
    package func putPartnerEvents(
        _ entries: [PutEventsEntry],
        to bus: BusAddress,
        by account: AccountID,
        token: CallToken?,
        completion: @escaping (Result<[PutEventsResult], PutEventsFailure>) -> Void
    ) {
        guard let token else { return put(entries, to: bus, nil, completion: completion) }
        let again = { [self] in putPartnerEvents(entries, to: bus, by: account, token: token, completion: completion) }
        let accounts = (account, bus.account)
        putOnce(token, accounts, count: entries.count, again: again, completion: completion) { attempt, finish in
            put(attempt.places.map { entries[$0] }, to: bus, attempt, completion: finish)
        }
    }

    private func put(
        _ entries: [PutEventsEntry],
        to bus: BusAddress,
        _ attempt: PutAttempt?,
        completion: @escaping PutCompletion
    ) {
        if let overload { return completion(.failure(overload)) }
        let putter = partner(of: bus)
        let path = IntakePath(to: bus, by: putter.sender)
        path.asksPolicies = false
        putLocally(entries, entries.map { _ in path }, putter, attempt) { [self] result in
            if case .success(let results) = result { countRefusals(results) }
            completion(result)
        }
    }

    /// Validates an entry of a pending source and gives it an id. Only the history gets the event.
    package func dropPartnerEvent(_ entry: PutEventsEntry, for bus: BusAddress) -> PutEventsResult {
        switch compose(entry, partner(of: bus)) {
        case .refused(let result): return result
        case .event(let id, _):
            notePartnerEvent(entry, id: id, .sourcePending, for: bus)
            return .accepted(id: id)
        }
    }

    /// Records why an event of a partner is on no bus of this cell.
    package func notePartnerEvent(
        _ entry: PutEventsEntry,
        id: String,
        _ reason: HistoryFact.Refusal.Reason,
        for bus: BusAddress
    ) {
        guard let history else { return }
        // The history keeps the fields before `account`.
        let head: JSONObject = ["detail-type": .string(entry.detailType), "source": .string(bus.name), "account": ""]
        let text = JSONValue.object(head).bytes
        history.note(reason, text[...], HistoryKey.fingerprint(id), bus: bus.arn, sender: bus.eventSourceARN)
    }

    /// Counts a call in the CloudWatch metrics of the partner.
    package func countPartnerCall(
        _ outcome: PartnerCallOutcome,
        by account: AccountID,
        in region: String,
        since start: Timestamp
    ) {
        context.metrics.putPartnerEvents(outcome, by: account, in: region, since: start)
    }

    private func partner(of bus: BusAddress) -> EventPutter {
        EventPutter(account: bus.account, arn: bus.eventSourceARN, region: bus.region, now: now)
    }
}

extension EventPutter {
    /// Whether this is the partner event source of that name, and not a principal.
    func isEventSource(_ name: String) -> Bool {
        arn == BusAddress(region: region, account: account, name: name).eventSourceARN
    }
}
