import EventModel
import JSONRecords
import SansIO

/// The request of an admin route, as the node reads it and a command sends it.
package protocol AdminInput: Sendable {
    /// `rest` is the path after the fixed part of the route. Throws an ``AdminRefusal``.
    init(_ request: HTTPRequest, rest: String) throws
    /// What follows the fixed part of the route in the target.
    var targetSuffix: String { get }
    var payload: (type: String, bytes: [UInt8])? { get }
    /// The parameters of an audit record.
    var parameters: JSONObject? { get }
    /// What it reads from the query, for the OpenAPI document.
    static var queryParameters: [QueryParameter] { get }
}

/// An optional parameter in the query of a route.
package struct QueryParameter: Sendable {
    package enum Kind: String, Sendable { case string, integer, boolean }

    package let name: String
    package let meaning: String
    package let type: Kind

    package init(_ name: String, _ meaning: String, type: Kind = .string) {
        self.name = name
        self.meaning = meaning
        self.type = type
    }
}

/// A request or response whose body is not one JSON object.
package protocol TextMessage {
    static var mediaType: String { get }
}

extension AdminInput {
    package var targetSuffix: String { "" }
    package var payload: (type: String, bytes: [UInt8])? { nil }
    package var parameters: JSONObject? { nil }
    package static var queryParameters: [QueryParameter] { [] }
}

package struct NoInput: AdminInput {
    package init() {}
    package init(_ request: HTTPRequest, rest: String) {}
}

extension String: AdminInput {
    package init(_ request: HTTPRequest, rest: String) { self = rest }
    package var targetSuffix: String { self }
}

extension AccountID: AdminInput {
    package init(_ request: HTTPRequest, rest: String) throws {
        guard let account = AccountID(rest) else { throw AdminRefusal("the path must end with twelve digits") }
        self = account
    }

    package var targetSuffix: String { description }
}

/// A request that is a JSON object.
package protocol AdminBody: AdminInput, JSONFields {
    /// The error for a malformed request.
    static var usage: String { get }
    /// Whether unknown, repeated and mistyped fields are refused.
    static var isClosed: Bool { get }
    static func object(in request: HTTPRequest) -> JSONObject?
}

extension AdminBody {
    package static var usage: String { usage("a JSON object") }
    package static var isClosed: Bool { false }
    package static func object(in request: HTTPRequest) -> JSONObject? { request.jsonBody }
    package static func usage(_ form: String) -> String { "the body must be \(form), sent as application/json" }

    package init(_ request: HTTPRequest, rest: String) throws {
        guard let object = Self.object(in: request) else { throw AdminRefusal(Self.usage) }
        if object.hasExcessMarks(outside: ["event"]) { throw AdminRefusal("a field has \(CombiningMarks.excess)") }
        do { self = try Self(from: RecordDecoder(.object(object), .lenient)) } catch {
            guard Self.isClosed, let field = (error as? RecordDecoder.Mismatch)?.field else {
                throw AdminRefusal(Self.usage)
            }
            throw Self.refusal(of: field, object[field]?.isNull == false ? "has the wrong type" : "is missing")
        }
        if Self.isClosed { try requireSameFields(as: object) }
    }

    /// Decoding skips unknown and repeated fields, and optional ones of another type.
    private func requireSameFields(as object: JSONObject) throws {
        let read: JSONObject = json
        let given: [JSONObject.Member] = object.members.filter { !$0.value.isNull }
        if let skipped = given.first(where: { read[$0.key] == nil }) {
            let isKnown: Bool = Mirror(reflecting: self).children.contains { $0.label == skipped.key }
            throw Self.refusal(of: skipped.key, isKnown ? "has the wrong type" : "is unknown")
        }
        for field in read.members {
            let count: Int = given.count { $0.key == field.key }
            guard count == 1 else { throw Self.refusal(of: field.key, count == 0 ? "is missing" : "is repeated") }
        }
    }

    private static func refusal(of field: String, _ fault: String) -> AdminRefusal {
        AdminRefusal("the field '\(String(decoding: field.utf8.prefix(64), as: UTF8.self))' \(fault); \(usage)")
    }

    package var payload: (type: String, bytes: [UInt8])? { ("application/json", JSONValue.object(json).bytes) }
    package var parameters: JSONObject? { json }
}

/// The response of an admin route, as the node sends it and a command reads it.
package protocol AdminOutput: Sendable {
    init(response: HTTPResponse) throws
    var response: HTTPResponse { get }
}

/// A response that is a JSON object.
package protocol AdminView: AdminOutput, JSONFields {}

extension AdminView {
    package init(response: HTTPResponse) throws { try self.init(json: JSONObject(response: response)) }
    package var response: HTTPResponse { AdminResponse.json(json) }
}

extension AdminOutput where Self: JSONRecord {
    package init(response: HTTPResponse) throws {
        guard let record = Self(json: response.body) else { throw RecordDecoder.Mismatch() }
        self = record
    }

    package var response: HTTPResponse {
        HTTPResponse(status: 200, headers: [HTTPField("content-type", "application/json")], body: jsonBytes)
    }
}

extension JSONObject: AdminOutput {
    package init(response: HTTPResponse) throws {
        guard let object = try JSONValue(parsing: response.body).object else { throw RecordDecoder.Mismatch() }
        self = object
    }

    package var response: HTTPResponse { AdminResponse.json(self) }
}

extension HTTPResponse: AdminOutput, TextMessage {
    package static var mediaType: String { "text/plain" }
    package init(response: HTTPResponse) { self = response }
    package var response: HTTPResponse { self }
}
