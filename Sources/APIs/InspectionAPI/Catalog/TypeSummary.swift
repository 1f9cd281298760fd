import EventModel
import EventShapes
import Router
import SansIO

/// What the catalog knows of one type of events.
struct TypeSummary {
    private static let largestExample: Int = 16 << 10
    /// A response must fit into a call between cells.
    private static let maximumBytes: Int = 2 << 20

    let type: EventType
    private(set) var data: EventShape = EventShape(keepsExamples: true)
    private(set) var metadata: EventShape = EventShape(keepsExamples: true)
    /// The estimated number of events since ``since``.
    private(set) var events: Double = 0
    var since: Timestamp
    private let lastSeen: Timestamp
    /// The sampled events, and how many of the log's are estimated to match a pattern.
    private var sampled: Int = 0
    var matches: (sampled: Int, estimated: Double)?
    private var example: String?
    private var isPartial: Bool = false

    /// For the events of a log, beginning with the newest.
    init(_ type: EventType, lastSeen: Timestamp) { (self.type, self.lastSeen, since) = (type, lastSeen, lastSeen) }

    init(_ kind: SampledShapes.Kind) {
        (type, data, lastSeen, since) = (EventType(kind.name), kind.shape, kind.lastSeen, kind.recent.since)
        (events, sampled, isPartial) = (Double(kind.recent.events), data.events, kind.hasLargeEvents)
    }

    var fieldCount: Int { data.fieldCount + metadata.fieldCount }

    mutating func add(_ document: RetainedDocument, at time: Timestamp, weight: Double, room: Int) {
        (events, sampled) = (events + weight, sampled + 1)
        if example == nil, document.bytes.count <= Self.largestExample {
            example = String(decoding: document.bytes, as: UTF8.self)
        }
        if let value = document.metadata.sampledValue { metadata.add(value, at: time, room: room) }
        guard type.isJSON else { return }
        if let value = document.data.sampledValue { data.add(value, at: time, room: room) } else { isPartial = true }
    }

    /// The types in order. `wall` converts their times, and `now` is a time like theirs.
    static func json(_ types: [TypeSummary], now: Timestamp, hasSchemas: Bool, wall: (Timestamp) -> Timestamp)
        -> JSONValue
    {
        var bytes: Int = 0
        return .array(
            types.sorted { $0.type < $1.type }.map { summary in
                var item: JSONObject = summary.head(now: now, wall: wall)
                let body: JSONObject = bytes < maximumBytes ? summary.body(hasSchema: hasSchemas, wall: wall) : [:]
                bytes += JSONValue.object(body).bytes.count
                item.members += bytes < maximumBytes ? body.members : [.init(key: "fields", value: .array([]))]
                item["isPartial"] = .bool(summary.isPartial || summary.data.isPartial || bytes >= maximumBytes)
                return .object(item)
            }
        )
    }

    private func head(now: Timestamp, wall: (Timestamp) -> Timestamp) -> JSONObject {
        var item: JSONObject = type.json
        let hours: Double = Double(max(60_000, now.milliseconds - since.milliseconds)) / 3_600_000
        item["sampled"] = .integer(sampled)
        item["eventsPerHour"] = Self.number(events / hours)
        item["lastSeen"] = .integer(wall(lastSeen).milliseconds)
        item["matches"] = matches.map { .integer($0.sampled) }
        item["estimatedMatches"] = matches.map { .integer(Int($0.estimated + 0.5)) }
        return item
    }

    private func body(hasSchema: Bool, wall: (Timestamp) -> Timestamp) -> JSONObject {
        var item: JSONObject = ["fields": Self.fields(of: data, wall: wall)]
        if metadata.fieldCount > 0 { item["metadata"] = Self.fields(of: metadata, wall: wall) }
        item["example"] = example.map(JSONValue.string)
        if hasSchema, data.events > 0 {
            item["schema"] = .string(JSONValue.object(data.schema(title: type.title)).text)
        }
        return item
    }

    private static func fields(of shape: EventShape, wall: (Timestamp) -> Timestamp) -> JSONValue {
        .array(
            shape.fields.map { field in
                var item: JSONObject = [
                    "path": .string(field.name), "types": .array(field.types.names.map(JSONValue.string)),
                    "presence": number(Double(field.events) / Double(shape.events)),
                    "lastSeen": .integer(wall(field.lastSeen).milliseconds),
                ]
                item["keys"] = field.keys.map { .array($0.map(JSONValue.string)) }
                // As text, because a browser's JSON parser rounds large numbers.
                if !field.examples.isEmpty { item["examples"] = .array(field.examples.map { .string($0.text) }) }
                return .object(item)
            }
        )
    }

    /// With four decimals, rounded down.
    private static func number(_ value: Double) -> JSONValue { .number(String(Double(Int(value * 10_000)) / 10_000)) }
}
