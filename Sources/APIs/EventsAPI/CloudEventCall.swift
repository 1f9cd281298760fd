import AWSWire
import EventModel
import HTTPTargets
import SansIO

/// Reads CloudEvents from a request to `/cloudevents/BUS`, in the structured, the batched or the binary form of the HTTP binding.
package struct CloudEventCall {
    /// The name or the ARN of the bus.
    let bus: String
    let events: [CloudEvent]

    private static let prefix = "/cloudevents/"

    /// Whether a request brings CloudEvents.
    package static func isOne(_ request: HTTPRequest) -> Bool { request.target.utf8.starts(with: prefix.utf8) }

    /// The bus of a request, by name or ARN; nil if it is no text.
    static func bus(of request: HTTPRequest) -> String? {
        let path = Array(request.path.utf8.dropFirst(prefix.utf8.count))
        let decoded: [UInt8] = PercentEncoding.decode(path[...])
        return CombiningMarks.exceedLimit(in: decoded.span) ? nil : String(validating: decoded.span)
    }

    init(_ request: HTTPRequest) throws(AWSError) {
        guard request.method == "POST" else { throw .validation("CloudEvents are sent with POST.") }
        guard let bus = Self.bus(of: request), !bus.isEmpty else {
            throw .validation("The path must name a bus: \(Self.prefix)BUS.")
        }
        self.bus = bus
        let type: MediaType = request.mediaType
        if type.is("application/cloudevents-batch+json") {
            guard let elements = (try? JSONValue(parsing: request.body))?.array else {
                throw .validation("The body is no JSON array.")
            }
            var events: [CloudEvent] = []
            for element in elements { events.append(try Self.structured(element)) }
            self.events = events
        } else if type.isFormat(of: "application/cloudevents") || type.isFormat(of: "application/cloudevents-batch") {
            guard type.is(CloudEvent.mediaType), let value = try? JSONValue(parsing: request.body) else {
                throw .validation("The body is no event in JSON; other formats of CloudEvents are not supported.")
            }
            events = [try Self.structured(value)]
        } else {
            events = [try Self.binary(request, type: type)]
        }
    }

    private static func structured(_ value: JSONValue) throws(AWSError) -> CloudEvent {
        guard let object = value.object else { throw .validation("A CloudEvent is a JSON object.") }
        var event = CloudEvent(attributes: [], data: nil)
        for member in object.members {
            if CombiningMarks.exceedLimit(in: member.key) { throw .excessMarksInName }
            switch TextKey(member.key) {
            case "data", "data_base64":
                try take(member, into: &event)
            default: event.append(member.key, member.value)
            }
        }
        event.origin.contentType = event["datacontenttype"]
        return try checked(event)
    }

    /// A null is the same as a missing member. Of two members with data, one would be lost.
    private static func take(_ member: JSONObject.Member, into event: inout CloudEvent) throws(AWSError) {
        guard !member.value.isNull else { return }
        guard event.data == nil else {
            throw .validation("A CloudEvent has either data or data_base64, and only once.")
        }
        if member.key == "data" {
            event.data = member.value.bytes
            event.origin.shape = member.value.object == nil ? .value : .object
        } else {
            event.data = JSONValue.object(["data_base64": member.value]).bytes
            event.origin.shape = .base64
        }
    }

    private static func binary(_ request: HTTPRequest, type: MediaType) throws(AWSError) -> CloudEvent {
        var event = CloudEvent(attributes: [], data: nil)
        for field in request.headers where field.name.hasPrefix("ce-") {
            let value = PercentEncoding.decode(unquoted(field.value)[...])
            event.attributes.append((String(field.name.dropFirst(3)), String(utf8OrLatin1: value.span)))
        }
        let body = request.body
        event.origin.contentType = request.header("content-type")
        if !body.isEmpty {
            if type.isJSON || event.origin.contentType == nil, JSONReader.firstError(in: body) == nil {
                event.data = body
                event.origin.note(jsonBody: body)
            } else if type.isJSON {
                throw .validation("The body is not JSON, although its content type says so.")
            } else {
                event.data = JSONValue.object(["data_base64": .string(Base64.encode(body))]).bytes
                event.origin.shape = .bytes
            }
        }
        return try checked(event)
    }

    /// The content of a quoted value, as senders write it that follow an early version of CloudEvents (HTTP binding §3.1.3.2);
    /// any other value as it is.
    private static func unquoted(_ value: String) -> [UInt8] {
        let quote = UInt8(ascii: "\"")
        let bytes = Array(value.utf8)
        guard bytes.count > 1, bytes.first == quote, bytes.last == quote else { return bytes }
        var content: [UInt8] = []
        var isEscaped = false
        for byte in bytes.dropFirst().dropLast() {
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
            if !isEscaped { content.append(byte) }
        }
        return content
    }

    private static func checked(_ event: CloudEvent) throws(AWSError) -> CloudEvent {
        for attribute in event.attributes {
            let text: String = attribute.value
            if CombiningMarks.exceedLimit(inJSON: text.utf8.span) { throw .excessMarks(inField: attribute.name) }
        }
        guard event["specversion"] == "1.0" else {
            throw .validation("The attribute specversion must be 1.0.")
        }
        for name in ["id", "source", "type"] where event[name]?.isEmpty ?? true {
            throw .validation("The attribute \(name) is missing.")
        }
        return event
    }

    /// The members of the PutEvents call that brings the events to the bus.
    func input() throws(AWSError) -> JSONObject {
        var entries: [JSONValue] = []
        for event in events {
            var entry: JSONObject = [
                "EventBusName": .string(bus), "Source": .string(event["source"] ?? ""),
                "DetailType": .string(event["type"] ?? ""), "Detail": .string(Self.detail(event.data)),
            ]
            if let text = event["time"] {
                guard let time = Timestamp(rfc3339: text) else {
                    throw .validation("The attribute time is no time of RFC 3339.")
                }
                entry["Time"] = time.jsonSeconds
            }
            if let list = event["awsresources"].flatMap({ try? JSONValue(parsing: $0) }), list.array != nil {
                entry["Resources"] = list
            } else if let subject = event["subject"] {
                entry["Resources"] = .array([.string(subject)])
            }
            entries.append(.object(entry))
        }
        return ["Entries": .array(entries)]
    }

    /// The detail of an event must be an object; other data becomes its member `data`.
    private static func detail(_ data: [UInt8]?) -> String {
        guard let data else { return "{}" }
        let first = data.first { $0 > 0x20 }
        let text = String(decoding: data, as: UTF8.self)
        return first == UInt8(ascii: "{") ? text : #"{"data":\#(text)}"#
    }
}
