import AWSWire
import EventModel
import EventShapes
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

/// How the samples of one type differ from the recent events of that type. Fields are named within the data, as in patterns.
struct TypeChange {
    struct Field {
        /// Empty if there are no recent events.
        let was: FieldTypes
        let now: FieldTypes
        let sample: SampleEvent
    }

    private typealias Known = [TextKey: (types: FieldTypes, isAlways: Bool)]

    let first: SampleEvent
    /// Whether there are recent events to compare with.
    let isKnown: Bool
    private let recent: Known
    private var changed: [TextKey: Field] = [:]
    /// The fields of any sample.
    private var present: Set<TextKey> = []
    /// The fields below which samples have keys that are not listed one by one.
    private var unlisted: [TextKey] = []

    init(first: SampleEvent, recent shape: EventShape?) {
        self.first = first
        isKnown = shape?.events ?? 0 > 0
        recent = shape.map { Self.fields(of: $0) } ?? [:]
    }

    mutating func add(_ sample: SampleEvent) {
        var shape: EventShape = EventShape(keepsExamples: false)
        if let value = sample.event.document?.data.sampledValue { shape.add(value, at: .zero) }
        let fields: Known = Self.fields(of: shape)
        let isWhole: Bool = shape.events > 0 && !shape.isPartial
        present.formUnion(fields.keys)
        if !isWhole { unlisted = [""] }
        for field in shape.fields where !isKnown && field.steps.last == .anyKey && unlisted.count < 100 {
            unlisted.append(TextKey(field.steps.map { if case .key(let key) = $0 { "\(key)." } else { "" } }.joined()))
        }
        for (name, former) in recent where changed[name] == nil && isPublished(name) {
            let now: FieldTypes = fields[name]?.types ?? []
            // A field that can be absent can also be null.
            let isLacking: Bool = now.isEmpty || now == .null
            guard now.isDisjoint(with: former.types), isLacking ? former.isAlways && isWhole : former.types != .null
            else { continue }
            changed[name] = Field(was: former.types, now: now, sample: sample)
        }
    }

    /// How a field has changed. Without recent events, that is only whether every sample lacks it.
    subscript(name: TextKey) -> Field? {
        guard !isKnown else { return changed[name] }
        guard isPublished(name), !present.contains(name),
            !unlisted.contains(where: { name.text.utf8.starts(with: $0.text.utf8) })
        else { return nil }
        return Field(was: [], now: [], sample: first)
    }

    /// Whether only the samples have a field.
    func introduces(_ name: TextKey) -> Bool { isKnown && recent[name] == nil && present.contains(name) }

    var mayBreak: Bool { !isKnown || !changed.isEmpty }

    /// The rest of an envelope comes from Busbar.
    private func isPublished(_ name: TextKey) -> Bool {
        guard case .envelope = first.type else { return true }
        return name.text.utf8.starts(with: "detail.".utf8)
    }

    private static func fields(of shape: EventShape) -> Known {
        shape.fields.reduce(into: [:]) { known, field in
            let types: FieldTypes = field.types.subtracting(.array)
            guard let keys = field.keys, !types.isEmpty else { return }
            let name: TextKey = TextKey(keys.joined(separator: "."))
            known[name] = (
                types.union(known[name]?.types ?? []), field.events == shape.events || known[name]?.isAlways == true
            )
        }
    }
}
