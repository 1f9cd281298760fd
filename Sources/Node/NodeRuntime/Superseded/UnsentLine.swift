import Arrivals
import EventModel
import Queues
import Router
import RuleCatalog
import SansIO

/// One line of `busbar export`: the call that puts an event or sends a message again (docs/operations/disaster-recovery.md#when-the-former-site-returns).
enum UnsentLine {
    /// Nil if the stored bytes are no event of a bus, such as the input of a schedule, or an event whose key was deleted.
    static func event(_ stored: [UInt8], accepted: Timestamp, targets: [TargetRevision]) -> [UInt8]? {
        // The input of a schedule or a function may look like an event, but never was on the bus that its revision names.
        guard let bus = targets.first?.bus,
            targets.allSatisfy({ $0.scheduleGroup == nil && !$0.isInvocation && $0.subscriberPath == nil }),
            let event = StoredEvent(decoding: stored)
        else { return nil }
        return put(event, on: bus, accepted: accepted, targets: targets.map { $0.target.arn })
    }

    /// Nil unless the stored bytes are the kept letter of a rule.
    static func keptLetter(_ stored: [UInt8], in queue: QueueKey, keptAt: Timestamp) -> [UInt8]? {
        guard case .bus(let name)? = queue.keptOrigin, let letter = QueueMessageContent(encoded: stored),
            let event = letter.undeliveredEvent,
            case .text(let target)? = letter.attributes.first(where: { $0.name == "TARGET_ARN" })?.value
        else { return nil }
        let bus: BusAddress = BusAddress(region: queue.region, account: queue.account, name: name)
        return put(event, on: bus, accepted: keptAt, targets: [target])
    }

    private static func put(_ event: StoredEvent, on bus: BusAddress, accepted: Timestamp, targets: [String])
        -> [UInt8]?
    {
        guard let envelope = CatalogCoding.object(event.envelope),
            let source = envelope["source"], let type = envelope["detail-type"], let detail = envelope["detail"]
        else { return nil }
        var entry: JSONObject = [
            "EventBusName": .string(bus.name), "Source": source, "DetailType": type, "Detail": .string(detail.text),
        ]
        entry["Resources"] = envelope["resources"]
        entry["Time"] = envelope["time"]
        if !event.traceHeader.isEmpty { entry["TraceHeader"] = .string(event.traceHeader) }
        var line = head("events", "put-events", bus.account, bus.region, accepted)
        line["id"] = envelope["id"]
        line["targets"] = .array(targets.map { .string($0) })
        line["input"] = .object(["Entries": .array([.object(entry)])])
        return JSONValue.object(line).bytes + [0x0A]
    }

    /// Nil if the stored bytes are no message.
    static func message(_ stored: [UInt8], in queue: QueueKey, accepted: Timestamp) -> [UInt8]? {
        guard let message = QueueMessageContent(encoded: stored) else { return nil }
        var input: JSONObject = [
            "QueueUrl": .string(queue.name), "MessageBody": .string(String(decoding: message.body, as: UTF8.self)),
        ]
        input["MessageGroupId"] = message.groupID.map(JSONValue.string)
        input["MessageDeduplicationId"] = message.deduplicationID.map(JSONValue.string)
        if !message.attributes.isEmpty {
            let members = message.attributes.map { JSONObject.Member(key: $0.name, value: value(of: $0)) }
            input["MessageAttributes"] = .object(JSONObject(members))
        }
        if let trace = message.traceHeader {
            let attribute = MessageAttribute(name: "AWSTraceHeader", dataType: "String", value: .text(trace))
            input["MessageSystemAttributes"] = .object([attribute.name: value(of: attribute)])
        }
        var line = head("sqs", "send-message", queue.account, queue.region, accepted)
        line["id"] = .string("\(message.id)")
        line["input"] = .object(input)
        return JSONValue.object(line).bytes + [0x0A]
    }

    private static func head(
        _ service: String,
        _ operation: String,
        _ account: AccountID,
        _ region: String,
        _ accepted: Timestamp
    ) -> JSONObject {
        [
            "service": .string(service), "operation": .string(operation), "account": .string("\(account)"),
            "region": .string(region), "accepted": .string(CivilTime(accepted).iso8601Milliseconds),
        ]
    }

    private static func value(of attribute: MessageAttribute) -> JSONValue {
        switch attribute.value {
        case .text(let text): .object(["DataType": .string(attribute.dataType), "StringValue": .string(text)])
        case .binary(let bytes):
            .object(["DataType": .string(attribute.dataType), "BinaryValue": .string(Base64.encode(bytes))])
        }
    }
}
