import EventModel
import SansIO

/// Reads a body in the encoding of HTML forms.
enum FormPayload {
    static let maximumFields: Int = 2_000

    private struct Field {
        let name: String
        var values: [JSONValue]
    }

    /// The JSON text that a request stands for; nil if its body is no form.
    ///
    /// The body decides first: the content type is not signed, and `curl` names a form whatever it sends.
    static func json(of request: HTTPRequest) throws(WebhookRefusal) -> [UInt8]? {
        let body: [UInt8] = request.body
        guard !beginsLikeJSON(body) else { return nil }
        let hasFormType: Bool = request.mediaType.isForm
        // GitHub and Slack put JSON into this field.
        if body.starts(with: "payload=".utf8) {
            let value: ArraySlice<UInt8> = body.dropFirst("payload=".utf8.count).prefix { $0 != UInt8(ascii: "&") }
            let json: [UInt8] = PercentEncoding.decode(value, plusIsSpace: true)
            if beginsLikeJSON(json), !hasFormType || JSONReader.firstError(in: json) == nil {
                return try adding(fields: body[value.endIndex...], to: json)
            }
        }
        let firstName: ArraySlice<UInt8> = body.prefix { $0 != UInt8(ascii: "=") }
        guard hasFormType, firstName.count < body.count, firstName.allSatisfy(canStandInName) else { return nil }
        return try object(of: body[...])
    }

    /// Keeps the other fields of a form in a member of its JSON. The caller refuses JSON that is not valid.
    private static func adding(fields: ArraySlice<UInt8>, to json: [UInt8]) throws(WebhookRefusal) -> [UInt8] {
        guard fields.contains(where: { $0 != UInt8(ascii: "&") }), JSONReader.firstError(in: json) == nil,
            let end = json.lastIndex(where: { $0 > 0x20 })
        else { return json }
        var opening: [UInt8] = json[end] == UInt8(ascii: "]") ? Array(#"{"data":"#.utf8) + json : Array(json[..<end])
        if opening.last(where: { $0 > 0x20 }) != UInt8(ascii: "{") { opening.append(UInt8(ascii: ",")) }
        opening += #""busbar:form":"#.utf8
        opening += try object(of: fields)
        return opening + [UInt8(ascii: "}")]
    }

    static func beginsLikeJSON(_ bytes: [UInt8]) -> Bool {
        let first: UInt8? = bytes.first { $0 > 0x20 }
        return first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
    }

    /// Tells a form from XML or prose that happens to contain an equals sign.
    private static func canStandInName(_ byte: UInt8) -> Bool {
        byte > 0x20 && byte != UInt8(ascii: "<") && byte != UInt8(ascii: "\"")
    }

    /// Values are strings, and those of a repeated name an array.
    private static func object(of body: ArraySlice<UInt8>) throws(WebhookRefusal) -> [UInt8] {
        let pairs: [ArraySlice<UInt8>] = body.split(separator: UInt8(ascii: "&"), maxSplits: maximumFields)
        guard pairs.count <= maximumFields else { throw .malformed("The form has more than \(maximumFields) fields.") }
        var fields: [Field] = []
        var indexes: [TextKey: Int] = [:]
        for pair: ArraySlice<UInt8> in pairs {
            let equals: Int = pair.firstIndex(of: UInt8(ascii: "=")) ?? pair.endIndex
            let name: String = text(pair[..<equals])
            let index: Int = indexes[TextKey(name)] ?? fields.count
            if index == fields.count {
                indexes[TextKey(name)] = index
                fields.append(Field(name: name, values: []))
            }
            fields[index].values.append(.string(text(pair[equals...].dropFirst())))
        }
        let members: [JSONObject.Member] = fields.map {
            JSONObject.Member(key: $0.name, value: $0.values.count == 1 ? $0.values[0] : .array($0.values))
        }
        return JSONValue.object(JSONObject(members)).bytes
    }

    private static func text(_ encoded: ArraySlice<UInt8>) -> String {
        let bytes: [UInt8] = PercentEncoding.decode(encoded, plusIsSpace: true)
        return String(utf8OrLatin1: bytes.span)
    }
}
