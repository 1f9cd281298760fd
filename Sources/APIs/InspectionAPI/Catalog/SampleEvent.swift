import AWSWire
import EventModel
import Router
import SansIO

/// An event that a publisher plans to send.
struct SampleEvent {
    static let maximumCount: Int = 1_000
    static let maximumBytes: Int = 1 << 20
    static let maximumTypes: Int = 100

    /// Its place in the request, from 0.
    let index: Int
    let type: EventType
    /// As a retained bus would have it.
    let event: RetainedEvent

    /// Reads the fields `events` and `contentType` of TestEvents.
    static func all(in input: JSONObject, by publisher: AccountID, to bus: CatalogBus, at time: Timestamp)
        throws(AWSError) -> [SampleEvent]
    {
        let texts: [String] = input["events"]?.array?.compactMap(\.string) ?? []
        guard (1...maximumCount).contains(texts.count), texts.reduce(0, { $0 + $1.utf8.count }) <= maximumBytes else {
            throw .validation("A check takes 1 to \(maximumCount) events, with at most \(maximumBytes) bytes together.")
        }
        let contentType: String? = input["contentType"]?.string
        if let contentType {
            guard case .retained = bus else { throw .validation("A classic bus has no raw events.") }
            guard RetainedDocument.isJSON(contentType: contentType), contentType != PublishedEntry.envelopeType else {
                throw .validation("Only JSON has fields to check. Give a content type such as application/json.")
            }
        }
        let origin: EventOrigin = EventOrigin(account: publisher, time: time, region: bus.region)
        let samples: [SampleEvent] = try texts.enumerated().map { index, text throws(AWSError) in
            let entry: PublishedEntry = try entry(Array(text.utf8)[...], number: index + 1, contentType, origin)
            let event: RetainedEvent = RetainedEvent(entry, id: "", publisher: publisher, sequence: 1, time: time)
            let type: EventType =
                entry.kind.map { .envelope(source: TextKey($0.source), detailType: TextKey($0.detailType)) }
                ?? .raw(contentType: TextKey(entry.contentType))
            return SampleEvent(index: index, type: type, event: event)
        }
        guard Set(samples.map(\.type)).count <= maximumTypes else {
            throw .validation("A check takes at most \(maximumTypes) types of events.")
        }
        return samples
    }

    private static func entry(_ bytes: ArraySlice<UInt8>, number: Int, _ contentType: String?, _ origin: EventOrigin)
        throws(AWSError) -> PublishedEntry
    {
        guard let value = bytes.sampledValue else {
            throw .validation("Event \(number) is not JSON of at most \(LogSample.largestParsed) bytes.")
        }
        if let contentType { return PublishedEntry(data: bytes, contentType: contentType) }
        guard let given = value.object, let source = given["source"]?.string, let type = given["detail-type"]?.string,
            let detail = given["detail"], (1...256).contains(source.utf8.count), (1...512).contains(type.utf8.count)
        else { throw .validation("Event \(number) needs a source, a detail-type and a detail.") }
        let resources: [String] = given["resources"]?.array?.compactMap(\.string) ?? []
        let envelope: EventEnvelope = .init(
            id: "",
            detailType: type,
            source: source,
            origin: origin,
            resources: resources
        )
        let data: [UInt8]
        do throws(JSONError) { data = try envelope.bytes(detail: detail.bytes) } catch {
            throw .validation("The detail of event \(number) is not a JSON object.")
        }
        var entry: PublishedEntry = PublishedEntry(data: data[...], contentType: PublishedEntry.envelopeType)
        entry.kind = (source, type)
        return entry
    }
}
