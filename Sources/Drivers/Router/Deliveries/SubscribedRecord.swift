import Delivery
import EventModel
import SansIO

/// What one call or message of a subscriber carries: an event, or a batch of events with the same parameters.
package final class SubscribedRecord {
    /// The event, or the first one of the batch.
    package let document: RetainedDocument
    /// The event after the transformer, or the array of the batch.
    package let body: ArraySlice<UInt8>
    /// The same as a JSON value, which ``body`` is not for a string.
    package let json: ArraySlice<UInt8>
    /// The parameters of the target, with the results of their expressions.
    package let parameters: JSONObject
    /// Empty, unless a rewind delivers the event again. It differs from one rewind to the next.
    package let rewind: String
    /// The further events of the batch.
    private let followers: [SubscribedRecord]
    private let subscriber: String

    init(
        _ document: RetainedDocument,
        body: ArraySlice<UInt8>,
        json: ArraySlice<UInt8>,
        parameters: JSONObject,
        of form: SubscriberForm
    ) {
        (self.document, self.body, self.json, self.parameters) = (document, body, json, parameters)
        subscriber = form.subscriber
        rewind = form.rewinds > 0 && document.isReplay ? "/\(form.rewinds)" : ""
        followers = []
    }

    /// The array of some events.
    init(batch records: [SubscribedRecord]) {
        let first: SubscribedRecord = records[0]
        var array: [UInt8] = []
        array.reserveCapacity(records.reduce(1) { $0 + $1.json.count + 1 })
        for record in records {
            array.append(UInt8(ascii: array.isEmpty ? "[" : ","))
            array += record.json
        }
        array.append(UInt8(ascii: "]"))
        (document, parameters, rewind) = (first.document, first.parameters, first.rewind)
        subscriber = first.subscriber
        (body, json, followers) = (array[...], array[...], Array(records.dropFirst()))
    }

    package var eventID: String { document[.eventID] ?? "" }

    /// A UUID that is the same whenever the subscriber delivers the same events, until it is rewound.
    package var id: String {
        let names: String = ([self] + followers).map { $0.eventID + $0.rewind }.joined(separator: " ")
        var generator: SeededGenerator = SeededGenerator(seed: Fingerprint.of("\(subscriber) \(names)".utf8))
        return EventID.make(using: &generator)
    }

    /// When the bus took the event.
    package var time: Timestamp? { document[.ingestionTime].flatMap { Timestamp(rfc3339: $0) } }

    /// A parameter of the target; nil if it is missing or empty.
    package func parameter(_ name: String) -> String? {
        parameters[name]?.string.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// The group for a FIFO queue, a FIFO topic or a stream. The events that an account publishes without one share a group.
    package var defaultGroup: String {
        let group: String = document[.group] ?? document[.publisher] ?? ""
        return Self.isToken(group) ? group : String(Fingerprint.of(group.utf8), radix: 16)
    }

    /// `InvocationTimeoutSeconds`, if it is set.
    package var timeout: Duration? { parameter("InvocationTimeoutSeconds").flatMap { Int($0) }.map { .seconds($0) } }

    /// Whether the subscriber waits for the result of a function or a workflow.
    package var isSynchronous: Bool { parameter("InvocationType") == "REQUEST_RESPONSE" }

    /// Whether SQS takes a text as a group or a deduplication ID.
    static func isToken(_ id: String) -> Bool {
        (1...128).contains(id.utf8.count) && id.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}

extension RetainedDocument {
    /// The hash of publisher and group, by which a FIFO subscriber keeps the order. It is part of the store format.
    var orderKey: UInt64 { Fingerprint.of("\(self[.publisher] ?? "") \(self[.group] ?? "")".utf8) }
}
