import Delivery
import EventModel
import Queues
import SansIO
import StorePorts

/// The dead letter of a subscriber. It has the untransformed event, so that a redrive transforms it again.
struct SubscriberLetter {
    private let letter: DeadLetter
    private let target: RuleTarget
    private let form: SubscriberForm
    private let delivery: KeptDelivery?

    /// AWS's codes for those of rules (spec: retained-buses §6). The others are the same, or only Busbar has them.
    private static let codes: [String: String] = [
        "NO_PERMISSIONS": "ACCESS_DENIED", "FAILED_TO_ASSUME_ROLE": "ACCESS_DENIED",
        "NO_RESOURCE": "RESOURCE_NOT_FOUND", "INVALID_PARAMETER": "CUSTOMER_VALIDATION",
        "INVALID_JSON": "INPUT_TRANSFORMATION_FAILURE", "TIMEOUT": "EXECUTION_TIMEOUT",
        "SDK_CLIENT_ERROR": "INVOCATION_DEPENDENCY_INTERNAL", "CONNECTION_FAILURE": "INVOCATION_DEPENDENCY_INTERNAL",
        "RESOURCE_LIMIT_EXCEEDED": "THROTTLING", "RESOURCE_MODIFICATION_COLLISION": "RESOURCE_CONFLICT",
        "INTERNAL_ERROR": "INTERNAL_SERVER_ERROR",
    ]

    init(_ letter: DeadLetter, of target: RuleTarget, form: SubscriberForm, clock: SteadyClock) {
        (self.letter, self.target, self.form) = (letter, target, form)
        delivery = StoredEvent(decoding: letter.attempt.event).map {
            KeptDelivery(
                targetID: target.revision.target.id,
                acceptedAt: clock.wallTime(of: letter.attempt.acceptedAt),
                event: $0
            )
        }
    }

    /// The message for the kept letters, whose body is the event.
    func kept(after refusal: String?) -> QueueDelivery {
        var message: QueueDelivery = message(delivery?.event.envelope ?? letter.attempt.event)
        if let refusal { message.attributes.append(("DEAD_LETTER_QUEUE_ERROR", refusal)) }
        return message
    }

    /// The message for the queue of `OnFailureConfiguration`, in AWS's form. It also has the event, if that fits the limit.
    func message(limit: Int?) -> QueueDelivery {
        let whole: QueueDelivery = message(description(withEvent: true))
        return whole.byteCount <= limit ?? .max ? whole : message(description(withEvent: false))
    }

    private var code: String {
        guard letter.failure.code == "ERROR_FROM_TARGET" else {
            return Self.codes[letter.failure.code] ?? letter.failure.code
        }
        if ARN(target.revision.target.arn)?.service == "lambda" { return "COMPUTE_EXECUTION_ERROR" }
        return letter.failure.isRetryable ? "INVOCATION_DEPENDENCY_INTERNAL" : "CUSTOMER_VALIDATION"
    }

    private var reason: String {
        String(
            String.UnicodeScalarView(letter.failure.message.exposed(for: .besidePayload).unicodeScalars.prefix(1_024))
        )
    }

    private func message(_ body: [UInt8]) -> QueueDelivery {
        var attributes: [(name: String, value: String)] = [
            ("BUS_ARN", form.bus), ("SUBSCRIBER_ARN", target.rule), ("TARGET_ARN", target.revision.target.arn),
            ("ERROR_CODE", code), ("ERROR_MESSAGE", reason), ("RETRY_ATTEMPTS", String(letter.retries)),
        ]
        if let exhausted = letter.exhausted { attributes.append(("EXHAUSTED_RETRY_CONDITION", exhausted.rawValue)) }
        return QueueDelivery(
            ref: letter.attempt.ref,
            payload: body[...],
            attributes: attributes,
            traceHeader: delivery.flatMap { $0.event.traceHeader.isEmpty ? nil : $0.event.traceHeader },
            groupID: target.deadLetterQueue?.hasSuffix(".fifo") == true ? target.revision.subscriber?.id : nil,
            acceptedAt: letter.attempt.acceptedAt,
            keptDelivery: delivery?.encoded(beside: body)
        )
    }

    private func description(withEvent: Bool) -> [UInt8] {
        let document: RetainedDocument? = RetainedDocument(stored: letter.attempt.event)
        var generator: SeededGenerator =
            SeededGenerator(seed: letter.attempt.ref.event &* 0x9E37_79B9_7F4A_7C15 ^ letter.attempt.ref.target)
        var members: JSONObject = [
            "version": "1.0", "id": .string(EventID.make(using: &generator)), "busArn": .string(form.bus),
            "subscriberArn": .string(target.rule), "targetArn": .string(target.revision.target.arn),
            "errorCode": .string(code), "errorMessage": .string(reason), "retryAttempts": .integer(Int(letter.retries)),
        ]
        members["exhaustedRetryCondition"] = letter.exhausted.map { .string($0.rawValue) }
        var failed: JSONObject = ["eventId": .string(document?[.eventID] ?? "")]
        failed["eventGroupId"] = document?[.group].map(JSONValue.string)
        failed["deduplicationId"] = document?[.deduplicationID].map(JSONValue.string)
        failed["timestamp"] = document?[.ingestionTime].map(JSONValue.string)
        members["failedMessages"] = .array([.object(failed)])
        let text: [UInt8] = JSONValue.object(members).bytes
        guard withEvent, let document else { return text }
        // The event is copied byte for byte, as the last member of the only failed message.
        let closing: [UInt8] = Array("}]}".utf8)
        return Array(text.dropLast(closing.count)) + Array(#","event":"#.utf8) + document.bytes + closing
    }
}
