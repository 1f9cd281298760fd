import Delivery
import EventModel
import Expressions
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
    /// Whether the target gets raw bytes as a JSON string of their Base64.
    private let quotesBytes: Bool
    /// Whether the target is a function or a workflow.
    private let takesOnlyJSON: Bool
    private let revision: TargetRevision
    private let events: ParsedEvents
    /// Compiled in the subscriber's own turn.
    private(set) lazy var expressions: Result<SubscriberExpressions, DeliveryFailure> = {
        events.linearWork.charge(64 * JSONValue.object(revision.subscriberSettings).bytes.count)
        do throws(SubscriberExpressions.Refusal) { return .success(try SubscriberExpressions(of: revision)) } catch {
            return .failure(.permanent("INVALID_JSON", error.text))
        }
    }()

    /// The records of the attempts that the target has now, by their sequences.
    var records: [UInt64: SubscribedRecord] = [:]
    /// The calls with arrays that are under way, and the events in them.
    var underWay: (calls: Int, events: Int) = (0, 0)

    /// Nil unless the revision is that of a subscriber.
    init?(_ revision: TargetRevision, events: ParsedEvents) {
        guard revision.subscriberPath != nil else { return nil }
        let settings: JSONObject = revision.subscriberSettings
        let arn: ARN? = ARN(revision.target.arn)
        let block: String = arn.flatMap(SubscriberTarget.block(for:)) ?? ""
        subscriber = revision.ruleARN
        bus = settings["Bus"]?.string ?? ""
        parameters = settings["Parameters"]?.object ?? [:]
        maximumBatch = max(1, revision.maximumBatch)
        takesOnlyJSON = ["LambdaParameters", "StepFunctionsParameters"].contains(block)
        quotesBytes = takesOnlyJSON || block == "HttpParameters"
        (self.revision, self.events) = (revision, events)
        takesArrays = quotesBytes && maximumBatch > 1
        maximumArrayBytes = arn?.service == "states" ? 256 << 10 : 1 << 20
        rewinds = settings["Rewinds"]?.integer ?? 0
        isRaw = (settings["Transformer"]?.object?["Type"]?.string ?? "RAW") == "RAW"
        forwardsEnvelopes = BusAddress(arn: revision.target.arn) != nil
    }

    /// What the target gets for an event. `outcomes` are those of its ``SubscriberExpressions/jobs(for:)``.
    func record(of document: RetainedDocument, _ outcomes: ArraySlice<ExpressionJob.Outcome> = [])
        throws(DeliveryFailure)
        -> SubscribedRecord
    {
        let values: SubscriberExpressions.Values = try expressions.get().values(outcomes)
        var json: ArraySlice<UInt8> = values.transformed?.bytes[...] ?? (isRaw ? document.data : document.bytes)
        var body: ArraySlice<UInt8> = json
        if values.transformed?.isString == true {
            json = JSONValue.string(String(decoding: body, as: UTF8.self)).bytes[...]
            if takesOnlyJSON, JSONReader.firstError(in: Array(body)) != nil { body = json }
        } else if isRaw, !quotesBytes, json.first == UInt8(ascii: "\""),
            !RetainedDocument.isJSON(contentType: document[.contentType] ?? "")
        {
            body = json.dropFirst().dropLast()
        }
        return SubscribedRecord(document, body: body, json: json, parameters: values.parameters, of: self)
    }

    /// The record of an attempt. For one that the target does not have now, it is that of the event alone, if its expressions
    /// are quick.
    func record(of attempt: DeliveryAttempt) -> SubscribedRecord? {
        if let known = records[attempt.ref.event] { return known }
        guard let document = RetainedDocument(stored: attempt.event), case .success(let expressions) = expressions
        else { return nil }
        let outcomes: [ExpressionJob.Outcome] = expressions.jobs(for: document).map {
            $0.evaluateOnShard(work: events.newWork()) ?? .failure(.costlyInput)
        }
        do throws(DeliveryFailure) {
            let record: SubscribedRecord = try record(of: document, outcomes[...])
            return takesArrays ? SubscribedRecord(batch: [record]) : record
        } catch { return nil }
    }

    /// How many attempts may be under way at a target that bears so many calls.
    func concurrency(forCalls calls: Int) -> Int {
        guard takesArrays else { return calls }
        return underWay.events + max(0, calls - underWay.calls) * maximumBatch
    }
}
