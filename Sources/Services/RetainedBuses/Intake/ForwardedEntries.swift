import Delivery
import EventModel
import Router
import SansIO

/// Makes the entries that the deliveries of a target become on a retained bus.
struct ForwardedEntries {
    let target: RuleTarget
    let context: RouterContext

    private static let classicField: String = "EventBridgePutEventsV2Parameters"
    private static let rawField: String = "EventBridgePutRawEventsParameters"

    /// Checks those `EventBusV2Parameters` that are the same for all events.
    static func check(ofSubscriber parameters: JSONObject) throws(TargetFault) {
        let constant: (JSONValue?) -> JSONObject = { value in
            var object: JSONObject = value?.object ?? [:]
            object.members.removeAll {
                SubscriberTarget.isExpression($0.key) || SubscriberTarget.isExpression($0.value.string ?? "")
            }
            return object
        }
        var entry: PublishedEntry = PublishedEntry(data: [], contentType: "")
        entry.metadata = constant(parameters["Metadata"])
        (entry.group, entry.deduplicationID) = identifiers(in: constant(parameters["SystemMetadata"]))
        if let fault = entry.fault { throw .invalid("EventBusV2Parameters: \(fault)") }
        guard
            parameters["DeduplicationConfiguration"] == nil
                || identifiers(in: parameters["SystemMetadata"]?.object).id == nil
        else {
            throw .invalid("EventBusV2Parameters can have a DeduplicationId or a DeduplicationConfiguration, not both")
        }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        guard (request.definition[classicField] == nil) != (request.definition[rawField] == nil) else {
            throw .invalid("A retained event bus needs either \(classicField) or \(rawField).")
        }
        guard let raw = request.definition[rawField] else {
            guard (request.definition["Input"]?.string?.utf8.first { $0 > 0x20 } ?? 0x7B) == UInt8(ascii: "{") else {
                throw .invalid("The input for the target must be a JSON object: \(request.arn)")
            }
            return try request.checkScheduledEvent(in: classicField)
        }
        var entry: PublishedEntry = PublishedEntry(data: [], contentType: "")
        entry.metadata = raw.object?["Metadata"]?.object ?? [:]
        if let fault = entry.fault { throw .invalid("\(rawField): \(fault)") }
    }

    private static func identifiers(in system: JSONObject?) -> (group: String?, id: String?) {
        let text: (String) -> String? = { system?[$0]?.string.flatMap { $0.isEmpty ? nil : $0 } }
        return (text("EventGroupId"), text("DeduplicationId"))
    }

    func entry(for payload: TargetPayload, to bus: RetainedBusARN) throws(DeliveryFailure) -> PublishedEntry {
        var entry: PublishedEntry
        let name: String
        if let record = payload.subscribed, let form = target.subscriber {
            (entry, name) = (try self.entry(for: record, of: form), record.id)
            entry.hops = payload.head.hops + [form.bus]
        } else if target.isScheduled {
            (entry, name) = (try scheduledEntry(for: payload, to: bus), payload.occurrence?.id ?? "")
        } else {
            guard let classic = PublishedEntry(envelope: payload.body) else { throw .unreadable }
            // The ID alone would not tell a replay, or the same event on another way, from a repetition.
            let id: String = EnvelopeParts(payload, of: target).id ?? ""
            (entry, name) = (
                classic, "\(target.revision.target.id) \(id.prefix(128)) \(Fingerprint.of(payload.attempt.event))"
            )
            entry.hops = payload.head.hops + [target.revision.bus.arn]
        }
        entry.traceHeader = payload.traceHeader
        entry.repetitionKey = Array("\(target.rule) \(name)".utf8)
        return entry
    }

    /// Metadata and group are those of the event, unless the parameters replace them.
    private func entry(for record: SubscribedRecord, of form: SubscriberForm) throws(DeliveryFailure) -> PublishedEntry
    {
        let document: RetainedDocument = record.document
        let type: String? = form.isRaw ? document[.contentType] : nil
        var entry: PublishedEntry = PublishedEntry(data: record.json, contentType: type ?? "application/json")
        if form.isRaw, document.hasEnvelope { entry.kind = (document[.source] ?? "", document[.detailType] ?? "") }
        do throws(JSONError) {
            let own: JSONValue = try JSONValue(parsing: Array(document.metadata))
            entry.metadata = (record.parameters["Metadata"] ?? own).object ?? [:]
        } catch { throw .unreadable }
        let (group, id): (String?, String?) = Self.identifiers(in: record.parameters["SystemMetadata"]?.object)
        entry.group = group ?? document[.group]
        entry.deduplicationID = id
        guard !record.rewind.isEmpty else { return entry }
        entry.deduplicationID = id.map { "\(String(Fingerprint.of($0.utf8), radix: 16))\(record.rewind)" }
        if record.parameters["DeduplicationConfiguration"] != nil {
            entry.comparedContent = Array(entry.data) + record.rewind.utf8
        }
        return entry
    }

    private func scheduledEntry(for payload: TargetPayload, to bus: RetainedBusARN) throws(DeliveryFailure)
        -> PublishedEntry
    {
        guard let raw = target.revision.target.definition[Self.rawField] else {
            let place: BusAddress = BusAddress(region: bus.region, account: bus.account, name: bus.name)
            let envelope: [UInt8] =
                try target.event(for: payload.attempt, payload.head, to: place, from: Self.classicField, in: context)
                .get()
            guard let entry = PublishedEntry(envelope: envelope[...]) else { throw .unreadable }
            return entry
        }
        guard JSONReader.firstError(in: Array(payload.body)) == nil else {
            throw .permanent("INVALID_JSON", "Invalid input for target.")
        }
        var entry: PublishedEntry = PublishedEntry(data: payload.body, contentType: "application/json")
        entry.metadata = raw.object?["Metadata"]?.object ?? [:]
        return entry
    }
}
