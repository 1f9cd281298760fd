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

    func event(of request: HTTPRequest, source: String, keeping headers: KeptHeaders?) throws(WebhookRefusal)
        -> InboundEvent
    {
        let json: [UInt8] = try FormPayload.json(of: request) ?? request.body
        let id = try idField?.identifier(in: request, json: json)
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
            var detail: [UInt8] = try Self.detail(json)
            if let headers { detail = try headers.adding(of: request, to: detail) }
            return InboundEvent(source: source, detailType: type, detail: detail, deliveryID: id)
        } catch {
            throw WebhookRefusal(error)
        }
    }

    /// A detail must be an object, so an array becomes its field `data`.
    private static func detail(_ json: [UInt8]) throws(JSONError) -> [UInt8] {
        guard json.first(where: { $0 > 0x20 }) == UInt8(ascii: "[") else { return json }
        var reader = JSONReader(json)
        while try reader.next().kind != .end {}
        return Array(#"{"data":"#.utf8) + json + [UInt8(ascii: "}")]
    }
}
