import EventModel

/// An event on its way into a retained bus.
package struct PublishedEntry: Sendable, Equatable {
    /// The content type of the entries of PutEvents, and of the events of classic rules.
    package static let envelopeType: String = "application/eventbridge+json"

    /// One valid JSON value. Bytes of another content type are a string with their Base64.
    package var data: ArraySlice<UInt8>
    package var contentType: String
    /// Members with strings.
    package var metadata: JSONObject = [:]
    /// For a classic envelope, its source and its detail type.
    package var kind: (source: String, detailType: String)? {
        get { source.flatMap { source in detailType.map { (source, $0) } } }
        set { (source, detailType) = (newValue?.source, newValue?.detailType) }
    }
    package var group: String?
    /// As the publisher has given it.
    package var deduplicationID: String?
    /// What deduplication by content compares instead of ``data``, as for an envelope, which has an ID and a time of its own.
    package var comparedContent: [UInt8]?
    /// Names a delivery or a call that may be repeated, if the publisher has asked for no deduplication. No subscriber sees it.
    package var repetitionKey: [UInt8]?
    /// Whether the entry repeats nothing, whatever ``repetitionKey`` it has. Some clients use one ID for several calls.
    package var isFirstAttempt: Bool = false
    /// The ARNs of the buses that passed the event on, oldest first.
    package var hops: [String] = []
    package var traceHeader: String = ""

    private var source: String?
    private var detailType: String?

    package init(data: ArraySlice<UInt8>, contentType: String) {
        self.data = data
        self.contentType = contentType
    }
}
