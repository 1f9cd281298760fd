import EventModel
import SansIO

/// What a pipe sends to its target or its enrichment, with the parameters that it has resolved for it.
///
/// The source queue holds the message until the target has it. So the store has no delivery, and a target kind reports success
/// only when a crash cannot undo it.
package final class PipedRecord {
    /// The limit for a payload and for a response.
    package static let maximumBytes: Int = 6 << 20

    /// A UUID that is the same when the same messages are delivered again.
    package let id: String
    package let payload: [UInt8]
    /// The JSON in which the paths of `HttpParameters` select.
    package var document: [UInt8] = []
    package var traceHeader: String = ""
    /// The message group, or the partition key.
    package var group: String?
    package var deduplicationID: String?
    /// The attributes of a message for a queue of the cluster.
    package var attributes: [(name: String, value: String)] = []
    /// The FIFO group in the source, in which no record may overtake a failed one.
    package var sourceGroup: String?
    /// The time of an event or a log event.
    package var time: Timestamp
    package var source: String = ""
    package var detailType: String = ""
    package var resources: [String] = []
    /// The key of a function's result, which an invocation of another function of the account keeps.
    package var sourceKey: SourceKey?
    /// Whether the target is called synchronously, and must set ``response``.
    package var wantsResponse: Bool = false
    package var response: [UInt8]?

    package init(id: String, payload: [UInt8], time: Timestamp) {
        self.id = id
        self.payload = payload
        self.time = time
    }

    /// The event for a bus, with the payload as its detail (spec: pipes §6).
    func envelope(of account: AccountID, region: String) -> EventEnvelope {
        EventEnvelope(
            id: id,
            detailType: detailType,
            source: source,
            account: account,
            time: time,
            region: region,
            resources: resources
        )
    }
}
