import Arrivals
import Delivery
import EventModel
import Queues
import RetainedModel
import RuleCatalog
import SansIO
import StorePorts

/// A dead letter in its queue.
public struct StoredLetter: Sendable {
    /// What has failed.
    package enum Kind: Sendable {
        /// The target of a rule, or of a subscriber of a retained bus.
        case rule
        case schedule
        /// An asynchronous invocation of a function.
        case invocation
        /// A message of an MQTT source, which never entered its bus.
        case sourceMessage
        /// A message that has expired in its queue, and was no dead letter there.
        case message
    }

    package let kind: Kind
    /// The message as its queue has it.
    package let content: QueueMessageContent
    /// Names the letter in its queue.
    public var key: MessageKey
    /// When the delivery was given up, by the wall clock.
    public var sentAt: Timestamp
    /// Whether a consumer has received the letter and may still be working on it.
    public var isReceived: Bool
    /// The ARN of the rule, the subscriber, the schedule, the MQTT source, or the function of an invocation.
    public var rule: String
    /// The ARN of the target.
    public var target: String
    /// `ERROR_CODE` as the letters of rules have it.
    public var code: String
    /// The attribute `ERROR_CODE` itself, which for a schedule may be the code of the target's service.
    let attributeCode: String
    /// `ERROR_MESSAGE`.
    public var message: QuotingText
    /// `RETRY_ATTEMPTS`; nil for a rule's failure that was not retried.
    public var retries: Int?
    /// The event, as far as the letter has it.
    public var event: [UInt8]?
    /// What the target would have got.
    public var body: [UInt8]
    package var kept: KeptDelivery?
    /// The subscriber among whose kept letters it is.
    package let receiver: AccountID?
    /// The occurrence of a schedule whose payload the letter has; nil for the letter of a rule.
    package let execution: (id: String, time: Timestamp, delay: Duration?)?

    /// Reads a dead letter (spec: patterns §5.5); nil for any other message.
    package init?(_ message: QueuedMessage) {
        guard let content = message.content, content.sender == QueueDriver.deliverySender else { return nil }
        var (rule, target, code, text, retries) = ("", "", "", "", Int?.none)
        var (id, time, delay) = ("", Timestamp?.none, 0)
        for attribute in content.attributes {
            guard case .text(let stored) = attribute.value else { continue }
            // Another cell may have written the letter.
            let value: String = CombiningMarks.limited(stored)
            switch attribute.name {
            case "RULE_ARN", "SCHEDULE_ARN", "SUBSCRIBER_ARN": rule = value
            case "TARGET_ARN": target = value
            case "ERROR_CODE": code = value
            case "ERROR_MESSAGE": text = value
            case "RETRY_ATTEMPTS": retries = Int(value)
            case "EXECUTION_ID": id = value
            case "SCHEDULED_TIME": time = Timestamp(rfc3339: value)
            case "LATE_BY_SECONDS": delay = Int(value) ?? 0
            default: break
            }
        }
        guard !rule.isEmpty, !target.isEmpty else { return nil }
        attributeCode = code
        self.content = content
        receiver = message.receiver
        kind = Kind(rule: rule)
        if time != nil, let failure = content.keptDelivery.flatMap({ KeptFailure($0) }) {
            (target, code) = (failure.target, failure.code)
        }
        (key, sentAt, isReceived) = (message.key, message.sentAt, message.isReceived)
        (self.rule, self.target, self.code, self.retries) = (rule, target, code, retries)
        self.message = QuotingText(text, code: code)
        execution = time.map { (id, $0, delay > 0 ? .seconds(delay) : nil) }
        body = content.body
        kept = content.keptDelivery.flatMap { [body] in KeptDelivery($0, beside: body) }
        event = kept?.event.envelope ?? (EnvelopeFacts(body) == nil ? nil : body)
        if let document {
            body = Array(document.bytes)
            event = document.hasEnvelope ? Array(document.data) : nil
        }
        guard kind == .invocation else { return }
        // The payload of an invocation is no event, and its first hop is its qualifier, or empty.
        body = event ?? body
        event = nil
        self.rule = target
        if let qualifier = kept?.event.hops.first, !qualifier.isEmpty { self.target += ":\(qualifier)" }
    }

    /// The `ERROR_CODE` of a ``Kind/message``.
    package static let expiredCode: String = "MESSAGE_EXPIRED"

    /// Reads any message that has expired in a queue, which stands for its rule and its target.
    init?(_ message: QueuedMessage, expiredIn queue: QueueKey) {
        guard let content = message.content else { return nil }
        (kind, self.content, body) = (.message, content, content.body)
        (key, sentAt, isReceived) = (message.key, message.sentAt, message.isReceived)
        (rule, target) = (queue.description, queue.description)
        (code, attributeCode) = (Self.expiredCode, Self.expiredCode)
        self.message = QuotingText(plain: "No consumer deleted the message within four days.")
        execution = nil
        receiver = nil
        event = EnvelopeFacts(content.body) == nil ? nil : content.body
    }

    /// The untransformed event of a subscriber's letter; nil for any other.
    package var document: RetainedDocument? {
        SubscriberARN(rule) == nil ? nil : kept.flatMap { RetainedDocument($0.event.envelope[...]) }
    }

    /// The ID of the target that has failed, and the hops of its event, as far as the letter has them.
    package var targetID: String? { kept?.targetID }
    package var hops: [String] { kept?.event.hops ?? [] }

    /// The account whose subscription has failed, if the letter was meant for its dead-letter queue.
    package var subscriber: AccountID? {
        kind == .message ? nil : attribute(KeptDelivery.roleAttribute).flatMap { AccountID(owning: $0) }
    }

    /// Whether the letter is of a schedule and not of a rule.
    package var isScheduled: Bool { kind == .schedule }

    /// The bus whose policy protects the event; nil for schedules and invocations.
    package var bus: BusAddress? { kind == .sourceMessage ? BusAddress(arn: target) : BusAddress.rule(arn: rule)?.bus }

    package func attribute(_ name: String) -> String? {
        guard case .text(let text)? = content.attributes.first(where: { $0.name == name })?.value else { return nil }
        return CombiningMarks.limited(text)
    }
}

extension StoredLetter.Kind {
    fileprivate init(rule text: String) {
        switch ARN(text) {
        case let arn? where arn.service == "scheduler": self = .schedule
        case let arn? where arn.resource.hasPrefix("mqtt-source/"): self = .sourceMessage
        case let arn? where arn.resource == "rule/\(TargetRevision.invocationRule)": self = .invocation
        default: self = .rule
        }
    }
}
