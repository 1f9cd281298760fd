import EventModel
import SansIO

/// An event in the form of CloudEvents 1.0, with the mapping to and from events of a bus (docs/guides/targets.md).
public struct CloudEvent: Equatable, Sendable {
    /// The attributes in order, all as text. `specversion` is not among them.
    public var attributes: [(name: String, value: String)]
    /// `data` as JSON text; nil without data.
    public var data: [UInt8]?
    /// How an incoming event had its data.
    package var origin: CloudEventOrigin = CloudEventOrigin()
    /// The extensions that are a Boolean or an integer in JSON.
    private var typed: [TextKey: JSONValue] = [:]

    /// Creates an event.
    public init(attributes: [(name: String, value: String)], data: [UInt8]?) {
        self.attributes = attributes
        self.data = data
    }

    /// The value of an attribute.
    public subscript(name: String) -> String? { attributes.first { TextKey($0.name) == TextKey(name) }?.value }

    /// Adds an attribute of the JSON format, where null means that it is absent.
    package mutating func append(_ name: String, _ value: JSONValue) {
        guard !value.isNull else { return }
        attributes.append((name, value.string ?? value.text))
        guard value.string == nil, TextKey(name) != "id" else { return }
        if value.bool != nil || Int32(value.text) != nil { typed[TextKey(name)] = value }
    }

    func json(of attribute: (name: String, value: String)) -> JSONValue {
        typed[TextKey(attribute.name)] ?? .string(attribute.value)
    }

    /// Compares attributes and data.
    public static func == (left: CloudEvent, right: CloudEvent) -> Bool {
        left.data == right.data && left.attributes.elementsEqual(right.attributes, by: ==)
    }

    /// The CloudEvent for an envelope; nil if the envelope cannot be read.
    ///
    /// - Parameters:
    ///   - envelope: the event as rules see it.
    ///   - data: what takes the place of `detail`, as JSON text; nil for `detail` itself.
    public init?(envelope: [UInt8], data: [UInt8]? = nil) {
        guard let event = (try? JSONValue(parsing: envelope))?.object, let id = event["id"]?.string,
            let source = event["source"]?.string, let type = event["detail-type"]?.string
        else { return nil }
        attributes = [("id", id), ("source", URIReference.escaping(source)), ("type", type)]
        if let time = event["time"]?.string { attributes.append(("time", time)) }
        let resources = event["resources"]?.array ?? []
        if resources.count == 1, let only = resources[0].string, !only.isEmpty { attributes.append(("subject", only)) }
        attributes.append(("datacontenttype", "application/json"))
        for (name, member) in [("awsaccount", "account"), ("awsregion", "region")] {
            if let value = event[member]?.string { attributes.append((name, value)) }
        }
        if resources.count > 1 { attributes.append(("awsresources", JSONValue.array(resources).text)) }
        self.data = data ?? event["detail"]?.bytes
    }

    /// Takes a text that is not JSON as the data.
    mutating func holdText(_ text: [UInt8]) {
        data = JSONValue.string(String(decoding: text, as: UTF8.self)).bytes
        for index in attributes.indices where attributes[index].name == "datacontenttype" {
            attributes[index].value = "text/plain"
        }
    }

    // Writing

    /// The media type of the structured form.
    public static let mediaType = "application/cloudevents+json"

    /// The body of the structured form.
    var structured: [UInt8] { structuredBody(with: data.map(CloudEventData.json) ?? .absent) }

    func structuredBody(with data: CloudEventData) -> [UInt8] {
        var output = Array("{\"specversion\":\"1.0\"".utf8)
        for attribute in attributes {
            output.append(UInt8(ascii: ","))
            JSONValue.string(attribute.name).write(to: &output)
            output.append(UInt8(ascii: ":"))
            json(of: attribute).write(to: &output)
        }
        output += data.field(contentType: self["datacontenttype"])
        output.append(UInt8(ascii: "}"))
        return output
    }

    /// The header fields of the binary form, without the content type.
    var headers: [HTTPField] {
        [HTTPField("ce-specversion", "1.0")]
            + attributes.filter { $0.name != "datacontenttype" }.map {
                HTTPField("ce-\($0.name)", Self.encoded($0.value))
            }
    }

    /// A value for a header: spaces, quotes, percent signs and everything outside of ASCII are percent-encoded (CloudEvents HTTP
    /// binding §3.1.3.2).
    private static func encoded(_ value: String) -> String {
        var result: [UInt8] = []
        for byte in value.utf8 {
            let isPlain = byte > 0x20 && byte < 0x7F && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "%")
            if isPlain { result.append(byte) } else { result += URLEncoding.escape(byte) }
        }
        return String(decoding: result, as: UTF8.self)
    }
}

/// The form of the request to an API destination. The header parameters of the target or the connection choose it.
enum RequestForm: Equatable {
    /// The payload, as EventBridge sends it.
    case plain
    /// A CloudEvent as one JSON object.
    case structured
    /// A CloudEvent whose attributes are header fields.
    case binary

    init(_ headers: [HTTPField]) {
        if headers.mediaType.is(CloudEvent.mediaType) {
            self = .structured
        } else if headers.contains(where: { $0.name == "ce-specversion" }) {
            // With all required attributes, the parameters make a CloudEvent of their own (spec: control §11.3).
            self = Set(headers.map(\.name)).isSuperset(of: ["ce-id", "ce-source", "ce-type"]) ? .plain : .binary
        } else {
            self = .plain
        }
    }
}
