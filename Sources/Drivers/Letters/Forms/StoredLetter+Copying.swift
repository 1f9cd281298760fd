import Arrivals
import EventModel
import Queues
import SansIO

/// What another queue or bus gets of a letter.
extension StoredLetter {
    /// Why the letter cannot stand for what has failed; nil if it can.
    package var truncation: String? {
        if kind == .message { return nil }
        if kind == .sourceMessage, event == nil {
            return
                "the MQTT message was truncated or unreadable, so the letter has no event: export it, or publish it again"
        }
        if kind == .rule, event == nil { return "an earlier version wrote the letter without its event: export it" }
        return attribute("IS_PAYLOAD_TRUNCATED") == "true" ? "the input was truncated to fit the queue: export it" : nil
    }

    /// The event as targets get it, the input of a schedule, or the payload of an invocation.
    package func messageBody() throws(JSONError) -> String {
        guard kind != .message else { return String(decoding: body, as: UTF8.self) }
        let request: JSONObject = try templatedRequest()
        let names: [String] = ["MessageBody", "Message", "Payload", "Input", "Data", "Detail"]
        if let input = names.lazy.compactMap({ request[$0]?.string }).first { return input }
        return String(decoding: event.map { CloudEventField.removed(from: $0[...]) } ?? body[...], as: UTF8.self)
    }

    /// The attributes as SendMessage takes them.
    package var messageAttributes: JSONObject {
        var object: JSONObject = [:]
        for attribute in content.attributes {
            var fields: JSONObject = ["DataType": .string(attribute.dataType)]
            switch attribute.value {
            case .text(let text): fields["StringValue"] = .string(text)
            case .binary(let bytes): fields["BinaryValue"] = .string(Base64.encode(bytes))
            }
            object[attribute.name] = .object(fields)
        }
        return object
    }

    /// An entry of PutEvents. `Source` and `DetailType` are absent if the letter has none.
    package func entry() throws(JSONError) -> JSONObject {
        var entry: JSONObject = [:]
        entry["TraceHeader"] = content.traceHeader.map(JSONValue.string)
        guard let event else {
            let request: JSONObject = try templatedRequest()
            for name in ["Source", "DetailType"] { entry[name] = request[name] }
            entry["Detail"] = .string(try messageBody())
            return entry
        }
        var reader: JSONReader = JSONReader(event)
        _ = try reader.next()
        while case let key = try reader.next(), key.kind == .key {
            let value: JSONToken = try reader.next()
            let opening: Int = reader.position - 1
            try reader.skip(value)
            let container: ArraySlice<UInt8> = event[opening..<reader.position]
            switch TextKey(key.text(in: event)) {
            case "source": entry["Source"] = .string(value.text(in: event))
            case "detail-type": entry["DetailType"] = .string(value.text(in: event))
            case "time":
                entry["Time"] = Timestamp(rfc3339: value.text(in: event)).map { .integer($0.milliseconds / 1_000) }
            case "detail": entry["Detail"] = .string(String(decoding: container, as: UTF8.self))
            case "resources" where value.kind == .arrayStart:
                entry["Resources"] = try JSONValue(parsing: Array(container))
            default: break
            }
        }
        return entry
    }

    /// The innermost fields of the request around the input of a schedule; none for other letters.
    private func templatedRequest() throws(JSONError) -> JSONObject {
        guard kind == .schedule, attribute("TARGET_ARN") != target else { return [:] }
        let request: JSONObject = try JSONValue(parsing: body).object ?? [:]
        return request["Entries"]?.array?.first?.object ?? request["Record"]?.object ?? request
    }
}
