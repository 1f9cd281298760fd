import EventModel
import SansIO

/// A protocol of AWS: how a request names its operation and its members, and how the answer looks (spec: control §1).
public enum WireProtocol: Sendable {
    /// AWS JSON 1.0 or 1.1: `X-Amz-Target` is the prefix, a dot and the operation. Query-compatible services add the
    /// codes of the query protocol for clients that ask for them.
    case json(version: String, targetPrefix: String, isQueryCompatible: Bool = false)
    /// The query protocol: form fields in, XML out.
    case query(QueryProtocol)
    /// REST-JSON: the method and the path name the operation. Lambda's errors also say whose fault they are.
    case restJSON(hasErrorType: Bool = false)
    /// Smithy RPC v2 with CBOR: the path names the operation.
    case cbor(CBORProtocol = CBORProtocol())
    /// The protocol of a service that Busbar does not have: every call is refused in it.
    case foreign(ForeignProtocol)

    var isQuery: Bool {
        guard case .query = self else { return false }
        return true
    }

    /// Nil for protocols other than AWS JSON.
    var jsonVersion: String? {
        guard case .json(let version, _, _) = self else { return nil }
        return version
    }

    var isCBOR: Bool {
        guard case .cbor = self else { return false }
        return true
    }

    /// The answer to a call that succeeded.
    func response(_ output: JSONObject?, of call: NamedOperation, to request: HTTPRequest, requestID: String)
        -> HTTPResponse
    {
        switch self {
        case .json(let version, _, _):
            return Self.response(200, Self.jsonType(version), requestID, Self.body(output))
        case .query(let query) where query.offersJSON && request.prefersJSON:
            let body = QueryJSON.document(output, of: call, requestID: requestID)
            return Self.response(200, "application/json", requestID, Self.body(body))
        case .query(let query):
            var xml = XMLWriter()
            xml.append(output, of: call, namespace: query.namespace, requestID: requestID)
            return Self.response(200, "text/xml", requestID, xml.bytes)
        case .cbor:
            var writer = CBORWriter()
            writer.append(output ?? JSONObject(), call.operation.output)
            return Self.cbor(200, requestID, writer.bytes)
        case .restJSON, .foreign:
            if let payload = call.operation.rest?.payload, let output {
                var response = payload.answer(output)
                response.headers.append(HTTPField("x-amzn-requestid", requestID))
                return response
            }
            return Self.response(call.operation.rest?.status ?? 200, "application/json", requestID, Self.body(output))
        }
    }

    /// The AWS JSON response for an output that is not built yet.
    static func response(_ output: CallOutput.Deferred, jsonVersion: String, requestID: String) -> DeferredResponse {
        DeferredResponse(estimatedBytes: output.estimatedBytes + output.hashedBytes) {
            response(200, jsonType(jsonVersion), requestID, output.render())
        }
    }

    /// The literals need no allocation.
    private static func jsonType(_ version: String) -> String {
        switch version {
        case "1.0": "application/x-amz-json-1.0"
        case "1.1": "application/x-amz-json-1.1"
        default: "application/x-amz-json-\(version)"
        }
    }

    /// The answer to a call that failed.
    func response(_ error: AWSError, to request: HTTPRequest, requestID: String) -> HTTPResponse {
        let (status, message) = (error.kind.status, JSONValue.string(error.message))
        switch self {
        case .json(let version, _, let isQueryCompatible):
            var members: JSONObject = ["__type": .string(error.kind.code), "message": message]
            members.put("Reason", error.reason)
            var response = Self.response(status, Self.jsonType(version), requestID, Self.body(members))
            response.headers.append(HTTPField("x-amzn-errortype", error.kind.code))
            if isQueryCompatible { response.headers += Self.queryError(error, request) }
            return response
        case .cbor(let cbor):
            let kind: AWSErrorKind = cbor.errors[error.kind] ?? error.kind
            var writer = CBORWriter()
            var members: JSONObject = ["__type": .string(kind.code), cbor.messageField: message]
            // The SDK for Go reads only this spelling from an error that the model lacks.
            members["message"] = message
            writer.append(members)
            var response = Self.cbor(kind.status, requestID, writer.bytes)
            response.headers += Self.queryError(error, request)
            return response
        case .query where error.kind == QueryProtocol.missingAction.kind:
            return Self.response(status, "text/xml", requestID, Array("<\(error.kind.code)/>".utf8))
        case .query(let query) where query.offersJSON && request.prefersJSON:
            let body = QueryJSON.document(error, requestID: requestID)
            return Self.response(status, "application/json", requestID, Self.body(body))
        case .query(let query):
            var xml = XMLWriter()
            xml.append(error, in: query, requestID: requestID)
            return Self.response(status, "text/xml", requestID, xml.bytes)
        case .restJSON(let hasType): return Self.restResponse(error, hasType: hasType, requestID: requestID)
        case .foreign(let foreign): return foreign.response(error, requestID: requestID)
        }
    }

    static func restResponse(_ error: AWSError, hasType: Bool, requestID: String) -> HTTPResponse {
        var members: JSONObject = ["Message": .string(error.message)]
        if hasType { members["Type"] = error.kind.fault == .sender ? "User" : "Service" }
        members.put("Reason", error.reason)
        var response = response(error.kind.status, "application/json", requestID, body(members))
        response.headers.append(HTTPField("x-amzn-errortype", error.kind.shape))
        return response
    }

    /// The error in the words of the query protocol, for clients that ask for them (spec: control §1.6).
    private static func queryError(_ error: AWSError, _ request: HTTPRequest) -> [HTTPField] {
        guard request.header("x-amzn-query-mode") == "true" else { return [] }
        return [HTTPField("x-amzn-query-error", "\(error.kind.queryCode);\(error.kind.fault.rawValue)")]
    }

    private static func cbor(_ status: Int, _ requestID: String, _ body: [UInt8]) -> HTTPResponse {
        var response = response(status, "application/cbor", requestID, body)
        response.headers.append(HTTPField("smithy-protocol", "rpc-v2-cbor"))
        return response
    }

    private static func body(_ output: JSONObject?) -> [UInt8] {
        output.map { JSONValue.object($0).bytes } ?? []
    }

    private static func response(
        _ status: Int,
        _ contentType: String,
        _ requestID: String,
        _ body: [UInt8]
    ) -> HTTPResponse {
        let headers = [HTTPField("x-amzn-requestid", requestID), HTTPField("content-type", contentType)]
        return HTTPResponse(status: status, headers: headers, body: body)
    }
}

/// What Smithy RPC v2 of a service has of its own.
public struct CBORProtocol: Sendable {
    /// The service's name in paths, if it shares its signing name with another service.
    package var pathName: String?
    /// The field of an error that has its text.
    package var messageField: String = "message"
    /// The service's own forms of common errors.
    package var errors: [AWSErrorKind: AWSErrorKind] = [:]

    /// Creates the protocol of a service without peculiarities.
    public init() {}
}

/// What the query protocol of a service has of its own.
public struct QueryProtocol: Sendable {
    /// The XML namespace of answers.
    public var namespace: String
    /// The member that a path other than `/` stands for, as in requests to the URL of a queue.
    public var pathMember: String?
    /// The most fields that a request may have.
    public var maximumFields: Int = 200
    /// Whether `Accept: application/json` selects JSON responses.
    package var offersJSON: Bool = false
    /// Whether errors have an empty `Detail` element.
    package var hasErrorDetail: Bool = false
    /// The actions that are refused at the URL of a resource.
    package var rootOnlyActions: Set<String> = []

    /// The error for a request to the URL of a resource without an action (spec: control §13.1).
    static let missingAction: AWSError = AWSError(
        AWSErrorKind("UnknownOperationException", status: 404),
        "The request has no Action."
    )

    package init(namespace: String, pathMember: String? = nil, maximumFields: Int = 200) {
        self.namespace = namespace
        self.pathMember = pathMember
        self.maximumFields = maximumFields
    }

    /// Whether a path is that of a resource of the service: `/ACCOUNT/NAME`.
    func isResource(_ path: Substring) -> Bool {
        guard pathMember != nil else { return false }
        let parts = path.split(separator: "/", maxSplits: 2)
        return parts.count == 2 && AccountID(parts[0]) != nil
    }
}
