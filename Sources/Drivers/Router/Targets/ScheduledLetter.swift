import Delivery
import EventModel
import Queues
import SansIO
import StorePorts

extension QueueDelivery {
    fileprivate static let truncationFlag: String = "IS_PAYLOAD_TRUNCATED"

    /// The dead letter of a schedule with a body that is cut to a queue's limit; nil for other messages, or if nothing can be cut.
    func truncated(to limit: Int) -> QueueDelivery? {
        // Each attribute counts with its name, its type and its value.
        let room = max(0, attributes.reduce(limit) { $0 - $1.name.utf8.count - 6 - $1.value.utf8.count })
        guard attributes.last?.name == Self.truncationFlag, payload.count > room else { return nil }
        var letter = self
        letter.attributes[attributes.count - 1].value = "true"
        letter.payload = payload.prefix(room)
        // A character is left out as a whole: its first byte is the last one that does not begin with the bits 10.
        while let last = letter.payload.last, last & 0xC0 == 0x80 { letter.payload.removeLast() }
        if let last = letter.payload.last, last >= 0xC0 { letter.payload.removeLast() }
        return letter
    }
}

extension RuleTarget {
    /// The dead letter of a schedule (spec: patterns §8.8).
    ///
    /// - Parameters:
    ///   - letter: the delivery that is given up.
    ///   - occurrence: the occurrence.
    ///   - payload: what the store has as its payload.
    ///   - limit: the most bytes that the queue takes; the body is cut to fit. Nil for a queue without a limit of its own.
    /// - Returns: the message for the dead-letter queue.
    func letter(
        _ letter: DeadLetter,
        of occurrence: StoredOccurrence,
        _ payload: ArraySlice<UInt8>,
        limit: Int?
    ) -> QueueDelivery {
        let failure = letter.failure
        let input = failure.body?[...] ?? occurrence.fill(payload, attempt: letter.attempt.attempts + 1)
        let request = TemplatedRequest(revision.target, payload: input)
        let targetARN = request?.targetARN ?? revision.target.arn
        let body = request.map { JSONValue.object($0.fields).bytes[...] } ?? input
        var attributes: [(name: String, value: String)] = [
            ("SCHEDULE_ARN", occurrence.schedule), ("TARGET_ARN", targetARN),
            ("SCHEDULED_TIME", occurrence.timeText), ("EXECUTION_ID", occurrence.id),
            ("LATE_BY_SECONDS", String(occurrence.delay)),
            ("ERROR_CODE", TemplatedRequest.errorCode(failure.code, of: targetARN)),
            ("ERROR_MESSAGE", failure.message.exposed(for: .besidePayload)), ("RETRY_ATTEMPTS", String(letter.retries)),
        ]
        if let exhausted = letter.exhausted {
            attributes.append(("EXHAUSTED_RETRY_CONDITION", exhausted.rawValue))
        }
        attributes.append((QueueDelivery.truncationFlag, "false"))
        let whole = QueueDelivery(
            ref: letter.attempt.ref,
            payload: body,
            attributes: attributes,
            traceHeader: nil,
            acceptedAt: letter.attempt.acceptedAt,
            keptDelivery: KeptFailure(target: revision.target.arn, code: failure.code).encoded
        )
        return limit.flatMap(whole.truncated) ?? whole
    }

    /// The event that a schedule puts to a bus, which `EventBridgeParameters` describe (spec: patterns §8.7). All attempts put the
    /// same event, except for the number of the attempt if `Input` contains it. A pipe's record describes its own event.
    package func event(
        for attempt: DeliveryAttempt,
        _ head: StoredEvent.Head,
        to bus: BusAddress,
        from field: String = "EventBridgeParameters",
        in context: RouterContext
    ) -> Result<[UInt8], DeliveryFailure> {
        if let record = piped[attempt.ref.event] {
            return Self.event(record.envelope(of: account, region: bus.region), detail: record.payload)
        }
        guard let occurrence = StoredOccurrence(head) else { return .failure(.unreadable) }
        let detail = Array(occurrence.fill(attempt.event[head.end...], attempt: attempt.attempts + 1))
        let parameters = revision.target.definition[field]?.object
        let envelope = EventEnvelope(
            id: OccurrenceID.eventID(of: occurrence.id),
            detailType: parameters?["DetailType"]?.string ?? "",
            source: parameters?["Source"]?.string ?? "",
            account: account,
            time: context.clock.wallTime(of: attempt.acceptedAt),
            region: bus.region,
            resources: [occurrence.schedule]
        )
        return Self.event(envelope, detail: detail)
    }

    private static func event(_ envelope: EventEnvelope, detail: [UInt8]) -> Result<[UInt8], DeliveryFailure> {
        guard let bytes = try? envelope.bytes(detail: detail) else { return .failure(.invalidInput(detail)) }
        guard bytes.count <= Quotas.maximumEventBytes else {
            let text = "The event is longer than \(Quotas.maximumEventBytes) bytes as JSON text."
            return .failure(.permanent("INVALID_PARAMETER", text))
        }
        return .success(bytes)
    }
}
