import RetainedModel
import SansIO

/// What the filter of a subscriber makes of one event that the subscriber may see.
package struct FeedVerdict: Equatable, Sendable {
    /// The most verdicts of one response, and the most reasons of one verdict.
    package static let maximumCount: Int = 3

    package var id: String
    package var sequence: UInt64
    /// When the bus took the event.
    package var time: Timestamp
    package var source: String?
    package var detailType: String?
    /// Why the filter does not match, for each of its first alternatives; empty if it matches. They quote the event.
    package var reasons: [String] = []
    /// Whether the event lacks the metadata that the filter asks for. Policies can tie a subscriber to that.
    package var lacksMetadata: Bool = false

    package var kind: EventChoice {
        .kind(source: source.map { TextKey($0) }, detailType: detailType.map { TextKey($0) })
    }
}

extension FeedVerdict {
    package init(_ event: RetainedEvent) {
        let document: RetainedDocument? = event.document
        self.init(id: document?[.eventID] ?? "", sequence: event.sequence, time: event.time)
        (source, detailType) = (document?[.source], document?[.detailType])
    }
}
