import Delivery
import EventModel
import Queues
import SansIO

/// The `SqsParameters` of a subscriber, by the rules of SendMessage.
struct QueueParameters {
    private var group: String?
    private var deduplicationID: String?
    private var delay: Duration?
    private var attributes: [MessageAttribute] = []
    private var traceHeader: String?
    private let isFIFO: Bool

    /// Reads parameters without expressions.
    init(_ given: JSONObject, isFIFO: Bool) throws(DeliveryFailure) {
        self.isFIFO = isFIFO
        func text(_ name: String) -> String? { given[name]?.string.flatMap { $0.isEmpty ? nil : $0 } }
        (group, deduplicationID) = (text("MessageGroupId"), text("MessageDeduplicationId"))
        for name in ["MessageGroupId", "MessageDeduplicationId"] where text(name).map(SubscribedRecord.isToken) == false
        {
            throw Self.invalid("\(name) must have 1 to 128 letters, digits and punctuation characters")
        }
        guard isFIFO || deduplicationID == nil else { throw Self.invalid("MessageDeduplicationId needs a FIFO queue") }
        if let seconds = text("DelaySeconds") {
            guard let number = Int(seconds), (0...(isFIFO ? 0 : 900)).contains(number) else {
                throw Self.invalid("DelaySeconds must be a number from 0 to 900, and needs a standard queue")
            }
            if !isFIFO { delay = .seconds(number) }
        }
        for member in given["MessageAttributes"]?.object?.members ?? [] {
            // Redrive would take a message with this attribute for a dead letter.
            guard MessageAttribute.isName(member.key), member.key != "TARGET_ARN",
                !attributes.contains(where: { $0.name == member.key }), attributes.count < 10
            else {
                throw Self.invalid("MessageAttributes can have 10 different names that SQS allows, except TARGET_ARN")
            }
            attributes.append(try Self.attribute(member))
        }
        attributes.sort { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        for member in given["MessageSystemAttributes"]?.object?.members ?? [] {
            guard member.key == "AWSTraceHeader", case .text(let header) = try Self.attribute(member).value else {
                throw Self.invalid("MessageSystemAttributes can only have the string AWSTraceHeader")
            }
            traceHeader = header
        }
    }

    /// Checks those parameters that are the same for all events.
    static func check(_ request: TargetRequest) throws(TargetFault) {
        var constant: JSONObject = request.subscribed ?? [:]
        constant.members.removeAll { !SubscriberTarget.expressions(in: $0.value).isEmpty }
        do throws(DeliveryFailure) {
            _ = try QueueParameters(constant, isFIFO: request.arn.resource.hasSuffix(".fifo"))
        } catch {
            throw .invalid(error.message.exposed(for: .besidePayload))
        }
    }

    func complete(_ delivery: inout QueueDelivery, for record: SubscribedRecord, of subscriber: String) {
        delivery.fingerprint = record.document.fingerprint
        delivery.groupID = group ?? (isFIFO ? record.defaultGroup : nil)
        if isFIFO { delivery.deduplicationID = deduplicationID ?? record.eventID }
        if let traceHeader { delivery.traceHeader = traceHeader }
        guard isFIFO || delay != nil || !attributes.isEmpty else { return }
        delivery.options = QueueDelivery.Options(
            attributes: attributes,
            delay: delay,
            hasChosenID: deduplicationID != nil,
            scope: subscriber,
            rewind: record.rewind
        )
    }

    private static func attribute(_ member: JSONObject.Member) throws(DeliveryFailure) -> MessageAttribute {
        let type: String = member.value.object?["DataType"]?.string ?? ""
        let text: String = member.value.object?["StringValue"]?.string ?? ""
        let binary: String = member.value.object?["BinaryValue"]?.string ?? ""
        let value: MessageAttribute.Value? =
            switch String(type.prefix { $0 != "." }) {
            case "Binary" where text.isEmpty && !binary.isEmpty: Base64.decode(binary.utf8.span).map { .binary($0) }
            case "Number" where binary.isEmpty && MessageAttribute.isNumber(text): .text(text)
            case "String" where binary.isEmpty && !text.isEmpty && MessageCharacters.areValid(in: text): .text(text)
            default: nil
            }
        guard let value, type.utf8.count <= 256 else {
            throw invalid(
                "MessageAttributes: \(member.key) needs the DataType String, Number or Binary, and a value of it"
            )
        }
        return MessageAttribute(name: member.key, dataType: type, value: value)
    }

    private static func invalid(_ text: String) -> DeliveryFailure {
        .permanent("INVALID_PARAMETER", "SqsParameters.\(text).")
    }
}
