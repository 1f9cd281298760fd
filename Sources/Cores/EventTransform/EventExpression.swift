import EventModel
import Expressions
import SansIO

/// An `InputTemplate` of the form `{% … %}`. It sees an event as it would be on a retained bus.
public struct EventExpression: Sendable, Equatable {
    private static let emptyObject: [UInt8] = Array("{}".utf8)
    private static let envelopeFields: [String] = ["id", "source", "detail-type", "replay-name"]

    /// The compiled template.
    public let expression: Expression
    private let readsSystemMetadata: Bool

    /// Compiles a template.
    ///
    /// - Throws: ``TargetInputError`` with the position of a mistake.
    public init(template: String) throws(TargetInputError) {
        guard template.unicodeScalars.count <= Expression.usualLength else {
            throw TargetInputError(.tooLong(member: "InputTemplate", maximum: Expression.usualLength))
        }
        do {
            self.init(try Expression(template: template))
        } catch {
            throw TargetInputError(.invalidExpression(error.description))
        }
    }

    /// Takes a compiled expression.
    public init(_ expression: Expression) {
        self.expression = expression
        readsSystemMetadata = expression.fieldPaths.contains { $0.isEmpty || $0[0] == "SystemMetadata" }
    }

    /// `$events` for an envelope that a bus has accepted at a time.
    public func events(of envelope: [UInt8], acceptedAt: Timestamp) -> ExpressionInput.Events {
        let system: [UInt8] =
            readsSystemMetadata ? Self.systemMetadata(of: envelope, acceptedAt: acceptedAt) : Self.emptyObject
        return .one(ExpressionInput.Event(data: envelope, metadata: Self.emptyObject, systemMetadata: system))
    }

    private static func systemMetadata(of envelope: [UInt8], acceptedAt: Timestamp) -> [UInt8] {
        let fields: JSONFields? = JSONFields(envelopeFields, in: envelope)
        var object: JSONObject = ["aws:DeliveryType": fields?.has("replay-name") == true ? "REPLAY" : "LIVE"]
        object["aws:EventId"] = fields?.string("id").map(JSONValue.string)
        object["aws:IngestionTime"] = .string(CivilTime(acceptedAt).iso8601Milliseconds)
        object["ContentType"] = "application/eventbridge+json"
        object["aws:Source"] = fields?.string("source").map(JSONValue.string)
        object["aws:DetailType"] = fields?.string("detail-type").map(JSONValue.string)
        return JSONValue.object(object).bytes
    }
}
