import EventModel
import SansIO

/// Reads a whole EventBridge event, as an API destination sends it (spec: webhooks §2).
///
/// The event is written anew from these fields, so rules see exactly the source that was checked.
struct ForwardedEnvelope {
    private var texts: [String: String] = [:]
    private var id: [UInt8]?
    private var resources: [String] = []
    private var detail: [UInt8]?
    /// The first field with a wrong type, and what it must be.
    private var mistyped: (name: String, rule: String)?

    private static let maximumResources: Int = 10_000

    init(_ body: [UInt8]) throws(WebhookRefusal) {
        var reader = JSONReader(body)
        do throws(JSONError) {
            guard try reader.next().kind == .objectStart else { throw JSONError(.unexpectedCharacter, at: 0) }
            while mistyped == nil, case let key = try reader.next(), key.kind == .key {
                try read(JSONStrings.text(body, key), from: &reader)
            }
            if mistyped == nil { _ = try reader.next() }
        } catch {
            throw WebhookRefusal(error)
        }
        if let mistyped { throw Self.refusal(mistyped.name, mistyped.rule) }
    }

    private mutating func read(_ name: String, from reader: inout JSONReader) throws(JSONError) {
        var value = try reader.next()
        guard !CombiningMarks.exceedLimit(in: name) else { return try reader.skip(value) }
        switch name {
        case "id", "source", "detail-type", "time", "region":
            guard value.kind == .string, (1...InboundEvent.maximumNameBytes).contains(value.range.count) else {
                return mistyped = (name, "a string of 1 to \(InboundEvent.maximumNameBytes) bytes")
            }
            texts[name] = JSONStrings.text(reader.bytes, value)
            if name == "id" { id = reader.identifier(value) }
        case "detail":
            guard value.kind == .objectStart else { return mistyped = (name, "an object") }
            try reader.skip(value)
            detail = Array(reader.bytes[value.start..<reader.position])
        case "resources":
            guard value.kind == .arrayStart else { return mistyped = (name, "a list") }
            value = try reader.next()
            while value.kind == .string, resources.count < Self.maximumResources {
                resources.append(JSONStrings.text(reader.bytes, value))
                value = try reader.next()
            }
            if value.kind != .arrayEnd { mistyped = (name, "a list of at most \(Self.maximumResources) strings") }
        default: try reader.skip(value)
        }
    }

    func event() throws(WebhookRefusal) -> InboundEvent {
        guard let source = texts["source"], let type = texts["detail-type"], let detail else {
            throw .malformed("The body must be a whole event, with the fields source, detail-type and detail.")
        }
        var event = InboundEvent(source: source, detailType: type, detail: detail, deliveryID: id)
        event.resources = resources
        event.id = texts["id"].flatMap { Self.isUUID($0) ? $0 : nil }
        event.time = texts["time"].flatMap(Timestamp.init(eventTime:))
        if texts["time"] != nil, event.time == nil { throw Self.refusal("time", "a time like 2030-01-31T12:00:00Z") }
        event.region = texts["region"]
        guard event.region?.utf8.allSatisfy(\.isLowercaseNameByte) ?? true else {
            throw Self.refusal("region", "a name like us-east-1")
        }
        return event
    }

    private static func refusal(_ name: String, _ rule: String) -> WebhookRefusal {
        .malformed("The field \(name) must be \(rule).")
    }

    private static func isUUID(_ text: String) -> Bool {
        let groups = text.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        return groups.map(\.count) == [8, 4, 4, 4, 12]
            && groups.joined().allSatisfy { $0.isLowercaseNameByte && Hexadecimal.value($0) != nil }
    }
}

extension UInt8 {
    /// A lower-case letter, a digit or a hyphen.
    var isLowercaseNameByte: Bool { (0x61...0x7A).contains(self) || (0x30...0x39).contains(self) || self == 0x2D }
}

extension Timestamp {
    /// Parses a time of RFC 3339 in the years 1970 to 9999.
    init?(eventTime text: String) {
        guard let time = Timestamp(rfc3339: text), (0..<253_402_300_800_000).contains(time.milliseconds) else {
            return nil
        }
        self = time
    }
}
