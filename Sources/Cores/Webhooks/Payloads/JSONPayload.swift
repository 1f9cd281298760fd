import EventModel
import SansIO

/// Makes the body of a request the detail of one event.
struct JSONPayload {
    /// The detail type, unless the request has one in ``typeField``.
    var detailType: String
    var typeField: RequestField?
    var idField: RequestField?
    /// For a sender that also has requests without an id: where those have their type if ``typeField`` is absent.
    var typeFieldWithoutID: RequestField?

    func event(of request: HTTPRequest, source: String) throws(WebhookRefusal) -> InboundEvent {
        let json = Self.json(in: request.body)
        let id = try idField?.value(in: request, json: json, isID: true)
        if let idField, id == nil, typeFieldWithoutID == nil {
            throw .malformed("The \(idField), which identifies the delivery, is missing.")
        }
        var given = try typeField?.value(in: request, json: json)
        if given == nil, id == nil, typeField != nil { given = try typeFieldWithoutID?.value(in: request, json: json) }
        let type = given ?? detailType
        guard type.utf8.count <= InboundEvent.maximumNameBytes else {
            throw .malformed("The event type is longer than \(InboundEvent.maximumNameBytes) bytes.")
        }
        do throws(JSONError) {
            return InboundEvent(source: source, detailType: type, detail: try Self.detail(json), deliveryID: id)
        } catch {
            throw WebhookRefusal(error)
        }
    }

    /// GitHub can send a form. The content type is not signed, so the body decides.
    private static func json(in body: [UInt8]) -> [UInt8] {
        let field = "payload=".utf8
        guard body.starts(with: field) else { return body }
        return PercentEncoding.decode(body.dropFirst(field.count).prefix { $0 != UInt8(ascii: "&") }, plusIsSpace: true)
    }

    /// A detail must be an object, so an array becomes its field `data`.
    private static func detail(_ json: [UInt8]) throws(JSONError) -> [UInt8] {
        guard json.first(where: { $0 > 0x20 }) == UInt8(ascii: "[") else { return json }
        var reader = JSONReader(json)
        while try reader.next().kind != .end {}
        return Array(#"{"data":"#.utf8) + json + [UInt8(ascii: "}")]
    }
}
