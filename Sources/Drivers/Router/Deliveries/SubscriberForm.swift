import Delivery
import EventModel
import SansIO
import StorePorts

/// The settings of a subscriber that decide what its target gets (spec: retained-buses §5).
package final class SubscriberForm {
    /// The ARN of the subscriber.
    let subscriber: String
    /// The ARN of the bus that it reads.
    package let bus: String
    /// The parameters of the target as they were given.
    package let parameters: JSONObject
    package let maximumBatch: Int
    /// Whether the target gets a batch as one JSON array.
    let takesArrays: Bool
    /// The most bytes of such an array with several events.
    let maximumArrayBytes: Int
    let rewinds: Int
    /// Whether the transformer leaves `Data` as it is.
    package let isRaw: Bool
    /// Whether the target is a classic bus, which gets the envelope in `Data`.
    let forwardsEnvelopes: Bool
    /// Whether the target takes nothing but JSON, so that raw bytes are a string in quotes.
    private let needsJSON: Bool

    /// The records of the attempts that the target has now, by their sequences.
    var records: [UInt64: SubscribedRecord] = [:]
    /// The calls with arrays that are under way, and the events in them.
    var underWay: (calls: Int, events: Int) = (0, 0)

    /// Nil unless the revision is that of a subscriber.
    init?(_ revision: TargetRevision) {
        guard revision.subscriberPath != nil else { return nil }
        let settings: JSONObject = revision.subscriberSettings
        let arn: ARN? = ARN(revision.target.arn)
        let block: String = arn.flatMap(SubscriberTarget.block(for:)) ?? ""
        subscriber = revision.ruleARN
        bus = settings["Bus"]?.string ?? ""
        parameters = settings["Parameters"]?.object ?? [:]
        maximumBatch = max(1, revision.maximumBatch)
        needsJSON = ["LambdaParameters", "StepFunctionsParameters", "HttpParameters"].contains(block)
        takesArrays = needsJSON && maximumBatch > 1
        maximumArrayBytes = arn?.service == "states" ? 256 << 10 : 1 << 20
        rewinds = settings["Rewinds"]?.integer ?? 0
        isRaw = (settings["Transformer"]?.object?["Type"]?.string ?? "RAW") == "RAW"
        forwardsEnvelopes = BusAddress(arn: revision.target.arn) != nil
    }

    /// What the target gets for an event.
    func record(of document: RetainedDocument) -> SubscribedRecord {
        let json: ArraySlice<UInt8> = isRaw ? document.data : document.bytes
        let isBytes: Bool =
            isRaw && json.first == UInt8(ascii: "\"")
            && !RetainedDocument.isJSON(contentType: document[.contentType] ?? "")
        let body: ArraySlice<UInt8> = isBytes && !needsJSON ? json.dropFirst().dropLast() : json
        return SubscribedRecord(document, body: body, json: json, parameters: parameters, of: self)
    }

    /// The record of an attempt. For one that the target does not have now, it is that of the event alone.
    func record(of attempt: DeliveryAttempt) -> SubscribedRecord? {
        if let known = records[attempt.ref.event] { return known }
        return RetainedDocument(stored: attempt.event).map(record(of:)).map {
            takesArrays ? SubscribedRecord(batch: [$0]) : $0
        }
    }

    /// How many attempts may be under way at a target that bears so many calls.
    func concurrency(forCalls calls: Int) -> Int {
        guard takesArrays else { return calls }
        return underWay.events + max(0, calls - underWay.calls) * maximumBatch
    }
}
