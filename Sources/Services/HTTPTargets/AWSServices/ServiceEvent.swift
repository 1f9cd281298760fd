import Delivery
import EventModel
import EventTransform
import Router
import SansIO
import StorePorts

/// An event on its way to a service, with what the members of a call can contain.
struct ServiceEvent {
    /// The parameters of a rule's target that may select in the event.
    struct Paths {
        let group: TargetParameter?
        let partitionKey: TargetParameter?

        init(_ target: RuleTarget) {
            group = target.parameter("SqsParameters", "MessageGroupId").map(TargetParameter.init)
            partitionKey = target.parameter("KinesisParameters", "PartitionKeyPath").map(TargetParameter.init)
        }
    }

    let payload: TargetPayload
    let target: RuleTarget
    let service: TargetService
    let arn: ARN
    /// The URL of the service, without a slash at its end.
    let url: String
    let paths: Paths

    /// The occurrence, if the target is that of a schedule.
    private var occurrence: StoredOccurrence? { target.isScheduled ? payload.occurrence : nil }

    /// The payload as text.
    var text: String { String(decoding: payload.body, as: UTF8.self) }

    /// The name in the target's ARN.
    var name: String { Self.name(in: arn, of: service) }

    static func name(in arn: ARN, of service: TargetService) -> String {
        let name = arn.resource.dropFirst(service.resource.count)
        // The ARN of a log group often ends with `:*`.
        return String(arn.service == "logs" && name.hasSuffix(":*") ? name.dropLast(2) : name)
    }

    /// The event's id and a part that belongs to the delivery: the same text for all attempts.
    var uniqueName: String {
        if let occurrence { return occurrence.id }
        if let id = payload.piped?.id ?? payload.subscribed?.id { return id }
        let ref = payload.attempt.ref
        var generator = SeededGenerator(seed: ref.event &* 0x9E37_79B9_7F4A_7C15 ^ ref.target)
        let suffix = EventID.make(using: &generator)
        let id = EnvelopeParts(payload, of: target).id
        return id.map { "\($0)_\(suffix)" } ?? suffix
    }

    /// `MessageGroupId` of the target: a constant, or what a path selects in the event (spec: patterns §4.8).
    var messageGroup: String? {
        if let record = payload.piped { return record.group }
        if target.isScheduled { return target.parameter("SqsParameters", "MessageGroupId") }
        return paths.group.map { $0.text(for: target.document(of: payload), work: target.events.linearWork) ?? "{}" }
    }

    /// What `PartitionKeyPath` of the target selects in the event, as JSON text (spec: patterns §4.9). A schedule has the key
    /// itself.
    var partitionKey: String? {
        if let record = payload.piped { return record.group }
        if let record = payload.subscribed { return target.revision.target.orderBy == nil ? nil : record.defaultGroup }
        if target.isScheduled { return target.parameter("KinesisParameters", "PartitionKey") }
        guard case .path(let path)? = paths.partitionKey else { return nil }
        let selection: [UInt8]? = path.evaluate(target.document(of: payload), work: target.events.linearWork)
        return selection.map { String(decoding: $0, as: UTF8.self) }
    }

    /// The entry for PutEvents: the event keeps everything but its id, account and region.
    var busEntry: Result<JSONObject, DeliveryFailure> {
        if let occurrence { return .success(busEntry(of: occurrence)) }
        if let record = payload.piped { return .success(busEntry(of: record)) }
        let envelope: EnvelopeParts = EnvelopeParts(payload, of: target)
        guard let event = (try? JSONValue(parsing: envelope.metadata))?.object, let detail = envelope.detail
        else {
            return .failure(.unreadable)
        }
        var entry: JSONObject = [
            "EventBusName": .string(arn.description), "Detail": .string(String(decoding: detail, as: UTF8.self)),
        ]
        entry["Source"] = event["source"]
        entry["DetailType"] = event["detail-type"]
        entry["Resources"] = event["resources"]
        if let time = event["time"].flatMap(Timestamp.init(field:)) {
            entry["Time"] = .integer(time.milliseconds / 1_000)
        }
        if !payload.traceHeader.isEmpty { entry["TraceHeader"] = .string(payload.traceHeader) }
        return .success(entry)
    }

    private func busEntry(of record: PipedRecord) -> JSONObject {
        var entry: JSONObject = [
            "EventBusName": .string(arn.description), "Detail": .string(text), "Source": .string(record.source),
            "DetailType": .string(record.detailType), "Resources": .array(record.resources.map(JSONValue.string)),
            "Time": .integer(record.time.milliseconds / 1_000),
        ]
        if !record.traceHeader.isEmpty { entry["TraceHeader"] = .string(record.traceHeader) }
        return entry
    }

    /// The entry for PutEvents of a schedule (spec: patterns §8.7).
    private func busEntry(of occurrence: StoredOccurrence) -> JSONObject {
        [
            "EventBusName": .string(arn.description), "Detail": .string(text),
            "Source": .string(target.parameter("EventBridgeParameters", "Source") ?? ""),
            "DetailType": .string(target.parameter("EventBridgeParameters", "DetailType") ?? ""),
            "Resources": .array([.string(occurrence.schedule)]),
        ]
    }
}

extension RuleTarget {
    fileprivate func parameter(_ object: String, _ name: String) -> String? {
        let text = revision.target.definition[object]?.object?[name]?.string
        return text?.isEmpty == false ? text : nil
    }
}
