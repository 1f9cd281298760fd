import EventModel
import SansIO

/// What the envelope and the kept attributes lose of a CloudEvent, so that a target can get it as its sender wrote it.
package struct CloudEventOrigin: Equatable, Sendable {
    /// How the data came, and thus where the detail has it.
    package enum Shape: String, Sendable {
        case absent
        /// The detail itself.
        case object
        /// Other JSON, in `data`.
        case value
        /// `data_base64` of the structured form.
        case base64
        /// A body of the binary form that is no JSON, in `data_base64`.
        case bytes
    }

    /// Its name among the kept attributes. No attribute has it, so earlier releases skip it.
    static let key: String = "_origin"

    package var shape: Shape = .absent
    package var contentType: String?
    /// Whether the data came as a body that reads as JSON, although its content type is another. Only events that were stored in
    /// format 6 or earlier are such.
    private var isText: Bool = false
    /// Such a body, if the detail does not have it byte for byte.
    private var body: String?

    package init() {}

    static func isJSON(contentType: String?) -> Bool {
        contentType == nil || MediaType(contentType).isJSON
    }

    /// Notes the body of the binary form, which is valid JSON.
    package mutating func note(jsonBody bytes: [UInt8]) {
        shape = bytes.first { $0 > 0x20 } == UInt8(ascii: "{") ? .object : .value
    }

    fileprivate init?(_ object: JSONObject) {
        guard let shape: Shape = object["shape"]?.string.flatMap(Shape.init(rawValue:)) else { return nil }
        self.shape = shape
        contentType = object["datacontenttype"]?.string
        isText = object["text"]?.bool ?? false
        body = object["body"]?.string
    }

    fileprivate var object: JSONObject {
        var object: JSONObject = ["shape": .string(shape.rawValue)]
        object["datacontenttype"] = contentType.map(JSONValue.string)
        object["text"] = isText ? .bool(true) : nil
        object["body"] = body.map(JSONValue.string)
        return object
    }

    /// The data in a compact detail; nil if the detail does not have this shape, as after an import of edited events.
    fileprivate func data(in detail: [UInt8]) -> CloudEventData? {
        switch shape {
        case .absent: return detail.count == 2 ? .absent : nil
        case .object, .value:
            guard let json: [UInt8] = shape == .object ? detail : Self.onlyField("data", of: detail) else { return nil }
            return isText ? .bytes(body.map { Array($0.utf8) } ?? json) : .json(json)
        case .base64: return Self.onlyField("data_base64", of: detail).map(CloudEventData.base64)
        case .bytes:
            return Self.onlyField("data_base64", of: detail).flatMap(CloudEventData.decode).map(CloudEventData.bytes)
        }
    }

    private static func onlyField(_ name: String, of detail: [UInt8]) -> [UInt8]? {
        let opening: [UInt8] = Array("{\"\(name)\":".utf8)
        guard detail.starts(with: opening) else { return nil }
        let value: [UInt8] = Array(detail.dropFirst(opening.count).dropLast())
        return JSONReader.firstError(in: value) == nil ? value : nil
    }
}

extension CloudEvent {
    /// The value for ``CloudEventOrigin/key``. It repeats nothing that `resources` has.
    func originField(hasSchema: Bool) -> JSONValue {
        var object: JSONObject = origin.object
        let hasList: Bool = listsResources
        object["list"] = hasList ? .bool(true) : nil
        for name: String in ["time", hasList ? "subject" : "awsresources"] + (hasSchema ? [] : ["dataschema"]) {
            object[name] = self[name].map(JSONValue.string)
        }
        return .object(object)
    }

    /// Whether `awsresources` is a JSON array, which takes the place of `subject` in the envelope.
    private var listsResources: Bool {
        let bytes: [UInt8] = Array((self["awsresources"] ?? "").utf8)
        return bytes.first { $0 > 0x20 } == UInt8(ascii: "[") && JSONReader.firstError(in: bytes) == nil
    }

    /// Undoes the mapping to the envelope, after ``restore(_:hasOriginalData:)``. An event without an origin stays as it is.
    ///
    /// Returns the sender's data; nil if ``data`` stays.
    mutating func restoreOrigin(_ kept: [UInt8], metadata: [UInt8], hasOriginalData: Bool) -> CloudEventData? {
        guard let object: JSONObject = Self.object(kept)?[CloudEventOrigin.key]?.object,
            let origin: CloudEventOrigin = CloudEventOrigin(object), let envelope: JSONObject = Self.object(metadata)
        else { return nil }
        let hasList: Bool = object["list"]?.bool == true
        set("source", envelope["source"]?.string)
        set("time", object["time"]?.string)
        set("awsaccount", nil)
        set("awsregion", nil)
        set("awsresources", hasList ? envelope["resources"]?.text : object["awsresources"]?.string)
        if hasList { set("subject", object["subject"]?.string) }
        guard hasOriginalData, let original: CloudEventData = data.flatMap(origin.data) else { return nil }
        set("datacontenttype", origin.contentType)
        if let schema: String = object["dataschema"]?.string { set("dataschema", schema) }
        return original
    }

    private mutating func set(_ name: String, _ value: String?) {
        attributes.removeAll { TextKey($0.name) == TextKey(name) }
        if let value { attributes.append((name, value)) }
    }

    /// Nil for damaged text, which a remote cell or an imported file can supply. The event then leaves in the usual mapping.
    private static func object(_ json: [UInt8]) -> JSONObject? {
        do { return try JSONValue(parsing: json).object } catch { return nil }
    }
}
