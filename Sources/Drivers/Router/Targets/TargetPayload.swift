import Delivery
import EventModel
import EventTransform
import SansIO
import StorePorts

/// The payload of a delivery.
package struct TargetPayload {
    package let attempt: DeliveryAttempt
    /// What the store has before the event: its hops and its trace header.
    package let head: StoredEvent.Head
    /// What the target's input form makes of the event. An unchanged event is not copied.
    package let body: ArraySlice<UInt8>
    /// The record, for the target of a pipe.
    package var piped: PipedRecord?
    /// The record, for the target of a subscriber.
    package var subscribed: SubscribedRecord?

    /// The event itself.
    package var envelope: ArraySlice<UInt8> { CloudEventField.removed(from: attempt.event[head.end...]) }
    /// The id and the extensions, as JSON, if the event came as a CloudEvent.
    package var cloudAttributes: [UInt8]? { CloudEventField.attributes(in: attempt.event[head.end...]) }
    /// The trace header that came with the event, or empty.
    package var traceHeader: String { head.traceHeader }

    /// Adds the field `traceparent` for an event with a trace, unless there is one.
    package func addTrace(to headers: inout [HTTPField]) {
        guard !traceHeader.isEmpty, let trace = TraceContext(header: traceHeader)?.traceparent,
            !headers.contains(where: { $0.name == "traceparent" })
        else { return }
        headers.append(HTTPField("traceparent", trace))
    }

    /// The occurrence, for the target of a schedule; nil for that of a rule.
    package var occurrence: StoredOccurrence? { StoredOccurrence(head) }
}

extension RuleTarget {
    /// The JSON in which the paths of the target's parameters select.
    package func document(of payload: TargetPayload) -> EventDocument {
        if let record = payload.piped { return EventDocument(record.document) }
        if isScheduled { return EventDocument(Array(payload.body)) }
        if let record = payload.subscribed { return EventDocument(Array(record.document.data)) }
        return events.document(of: payload.attempt.event, from: payload.head.end)
    }

    /// Renders the payload of each attempt, gives it to `take` with the index of the attempt, and returns the outcomes that are
    /// known then. `take` returns nil for an outcome that comes later.
    ///
    /// Inlined, because queues get a hundred thousand events a second.
    @inline(__always) package func takePayloads(
        of attempts: [DeliveryAttempt],
        host: any TargetHost,
        take: (Int, TargetPayload) -> DeliveryOutcome?
    ) -> [DeliveryResult] {
        var results: [DeliveryResult] = []
        var heads = EventHeadReader()
        for (index, attempt) in attempts.enumerated() {
            let outcome: DeliveryOutcome?
            switch payload(of: attempt, heads: &heads, host: host) {
            case .success(let payload?): outcome = take(index, payload)
            case .success(nil): outcome = .delivered
            case .failure(let failure): outcome = .failed(failure)
            }
            if let outcome { results.append(DeliveryResult(index, outcome)) }
        }
        return results
    }

    /// EventBridge discards an event whose input is empty (spec: patterns §4.5). For a template, a mistyped path has that effect.
    private var emptyInputFailure: DeliveryFailure? {
        guard !isStrict, case .transformer = input else { return nil }
        return .permanent(
            "INVALID_JSON",
            "Invalid input for target: the template is empty for this event. Check its paths."
        )
    }

    /// The payload of an attempt; nil if the input is empty and that is no failure.
    @inline(__always) private func payload(
        of attempt: DeliveryAttempt,
        heads: inout EventHeadReader,
        host: any TargetHost
    ) -> Result<TargetPayload?, DeliveryFailure> {
        guard var head = heads.head(of: attempt.event) else {
            host.notice(.unreadableEvent(sequence: attempt.ref.event))
            return .failure(.unreadable)
        }
        var body = attempt.event[head.end...]
        if isScheduled {
            guard let occurrence = StoredOccurrence(head) else { return .failure(.unreadable) }
            body = occurrence.fill(body, attempt: attempt.attempts + 1)
        } else if isPiped {
            return .success(TargetPayload(attempt: attempt, head: head, body: body, piped: piped[attempt.ref.event]))
        } else if let subscriber {
            guard let record = subscriber.record(of: attempt) else { return .failure(.unreadable) }
            if !head.traceHeader.isEmpty { head.traceHeader = host.traceHeader(head, for: attempt) }
            return .success(TargetPayload(attempt: attempt, head: head, body: record.body, subscribed: record))
        } else if mayWaitForExpressions, case .expression(let form) = input {
            switch self.body(form, of: attempt, host: host) {
            case .success(let bytes): body = bytes[...]
            case .failure(let failure): return .failure(failure)
            }
        } else if hasInputForm {
            let time = KeptDelivery.firstAcceptance(head.hops) ?? host.clock.wallTime(of: attempt.acceptedAt)
            switch render(attempt.event, from: head.end, acceptedAt: time, work: host.work(of: account)) {
            case .payload(let bytes): body = bytes[...]
            case .invalid(let text): return .failure(.invalidInput(text))
            case .nothing: return emptyInputFailure.map { .failure($0) } ?? .success(nil)
            case .tooCostly: return .failure(.costlyInput)
            }
        } else {
            body = CloudEventField.removed(from: body)
        }
        if !head.traceHeader.isEmpty { head.traceHeader = host.traceHeader(head, for: attempt) }
        return .success(TargetPayload(attempt: attempt, head: head, body: body))
    }

    /// Tells what would happen to an event: `step` does so for a payload, and `consequence` says what follows if the input form
    /// gives no text.
    package func foresee(
        _ event: ForeseenEvent,
        at time: Timestamp,
        withoutText consequence: String = "nothing is sent",
        step: ([UInt8]) -> TargetForecast
    ) -> TargetForecast {
        if case .expression(let form) = input { return foresee(form, event.envelope, at: time, step: step) }
        switch render(event.envelope, from: 0, acceptedAt: time, work: events.newWork()) {
        case .payload(let bytes): return step(bytes)
        case .invalid(let text): return .failed(.invalidInput(text))
        case .tooCostly: return .failed(.costlyInput)
        case .nothing:
            if let failure = emptyInputFailure { return .failed(failure) }
            let reason = "the input form gives no text, so \(consequence)"
            return .lost(reason)
        }
    }
}
