import EventModel
import SansIO
import SigV4

/// A service behind the API listener.
public protocol APIService: AnyObject {
    /// What the listener needs to know to serve it.
    var model: ServiceModel { get }
}

/// A service of AWS as data: its names, its protocols and its operations (spec: control §1.1).
///
/// ``APIFront`` finds the service, the protocol and the operation of a request from these models alone.
public struct ServiceModel {
    /// The name in error texts and metrics, such as `sqs`.
    public var name: String
    /// The name in the credential scope of signatures.
    public var signingName: String
    /// The protocols that the service speaks. A request that shows none of them is answered in the first.
    public var protocols: [WireProtocol]
    /// The codes and statuses of refused signatures in the JSON protocols.
    public var signatureDialect: SigV4Dialect
    /// The error of calls that come too fast, which clients repeat later.
    public var throttling: AWSErrorKind
    /// The error of calls that a policy refuses.
    package var accessDenied: AWSErrorKind = .accessDenied
    /// The operations by name.
    public var operations: [String: ServiceOperation]
    /// Operations that only other operations call, for a resource that may be in a further cell.
    package var parts: [NamedOperation] = []
    /// Requests that the service takes in a protocol of its own.
    package var customRoutes: [CustomRoute] = []
    /// For operations with ``ServiceOperation/readBody``, by name: the same reading without state, for I/O loops.
    package var bodyParsers: [String: CallPreparer.BodyParser] = [:]
    /// Whether signatures may name any region. One that the node does not have stands for its default region.
    package var isGlobal: Bool = false
    /// Whether the operations are behind their gates.
    var isGated: Bool = false

    /// The name in paths of a service that has the signing name, and the actions, of another one.
    var pathName: String? {
        for case .cbor(let cbor) in protocols { return cbor.pathName }
        return nil
    }

    /// What a ``ServiceDirectory`` finds the service by.
    package var key: String { pathName == nil ? signingName : name }

    /// What its actions begin with in policies.
    package var actionPrefix: String { pathName == nil ? name : signingName }

    /// Creates a model; the signing name is the name unless given.
    public init(
        name: String,
        signingName: String? = nil,
        protocols: [WireProtocol],
        signatureDialect: SigV4Dialect = .jsonForbidden,
        throttling: AWSErrorKind = .throttling,
        operations: [String: ServiceOperation] = [:]
    ) {
        self.name = name
        self.signingName = signingName ?? name
        self.protocols = protocols
        self.signatureDialect = signatureDialect
        self.throttling = throttling
        self.operations = operations
    }
}

/// An operation of a service: what runs it, and where its members stand in protocols other than AWS JSON.
public struct ServiceOperation {
    /// Runs a call.
    public package(set) var run: APIOperation
    /// The members of requests that the query protocol does not write as plain text under the same name.
    public var input: [WireMember]
    /// The members of answers that the query protocol does not write as plain text under the same name.
    public var output: [WireMember]
    /// The place of the operation in the REST-JSON protocol; nil when it has none.
    public var rest: RESTBinding?
    /// Reads a JSON body without a tree of its members, and returns what runs the call; nil if the call needs its members. For an
    /// operation that is called so often that the tree would take a good part of the processor time. `parsed` is the result of
    /// its parser in ``ServiceModel/bodyParsers``, if that has run.
    package var readBody: ((_ body: [UInt8], _ parsed: (any AnyObject & Sendable)?) -> APIOperation?)?
    /// Runs an ``UnsignedCall`` in place of ``run``.
    package var runUnsigned: UnsignedOperation?
    /// The request fields that may hold any text.
    var payloads: PayloadFields?
    /// What the audit log records.
    var audit: AuditRule = .change("")
    /// What bounds the open calls.
    package internal(set) var limits: CallLimits = .gated(.standard)
    /// The actions that the policies are asked about, beginning with the operation's own.
    package internal(set) var actions: [DeclaredAction] = []
    /// Why the pipeline does not ask about the operation's own action; nil if it does.
    package internal(set) var exemption: String?
    /// The request fields that are accepted and have no effect.
    package internal(set) var ignoredFields: [IgnoredField] = []
    /// How calls reach the resources of other accounts; nil if they never leave their cell.
    package internal(set) var foreign: ForeignOperation?

    /// Only ``AWSOperation`` makes one, so that no handler runs without the pipeline.
    init(
        input: [WireMember] = [],
        output: [WireMember] = [],
        rest: RESTBinding? = nil,
        run: @escaping APIOperation
    ) {
        self.run = run
        self.input = input
        self.output = output
        self.rest = rest
    }
}

/// The place of an operation in the REST-JSON protocol (spec: control §1.4). Members that it does not name are in the body.
public struct RESTBinding: Sendable {
    /// The HTTP method.
    public var method: String
    /// The path with members in braces, such as `/schedules/{Name}`.
    public var path: String
    /// The members in the query string; a list repeats its name.
    public var query: [WireMember]
    /// The members in headers, whose names are in lower case.
    public var headers: [WireMember]
    /// The HTTP status of success.
    public var status: Int
    /// The form of bodies that are no JSON objects with members; nil for an operation without such bodies.
    public var payload: RESTPayload?

    /// Creates a binding.
    public init(
        _ method: String,
        _ path: String,
        query: [WireMember] = [],
        headers: [WireMember] = [],
        status: Int = 200,
        payload: RESTPayload? = nil
    ) {
        self.method = method
        self.path = path
        self.query = query
        self.headers = headers
        self.status = status
        self.payload = payload
    }
}

/// The bodies of an operation whose request and answer are one member each, as they are.
public struct RESTPayload: Sendable {
    /// The member that is the body.
    public var member: String
    /// The member of the answer that is the HTTP status.
    public var status: String
    /// The members of the answer that stand in headers, whose names are in lower case.
    public var headers: [WireMember]
    /// Whether the body of a request may be any bytes, and not only UTF-8.
    package var acceptsBinary: Bool = false

    /// The member that stands for a body that is not UTF-8, in Base64.
    private var binaryMember: String { member + "Base64" }

    /// Creates a form.
    public init(_ member: String, status: String, headers: [WireMember] = []) {
        self.member = member
        self.status = status
        self.headers = headers
    }

    /// The members that stand for a body; nil if it is binary and `allowsBinary` is false.
    package func members(of body: [UInt8], allowsBinary: Bool = true) -> JSONObject? {
        if let text = String(validating: body, as: UTF8.self) { return [member: .string(text)] }
        return allowsBinary ? [binaryMember: .string(Base64.encode(body))] : nil
    }

    /// The body that members stand for.
    package func body(in members: JSONObject) -> [UInt8] {
        members[binaryMember]?.string.flatMap { Base64.decode(Array($0.utf8).span) }
            ?? Array((members[member]?.string ?? "").utf8)
    }

    func answer(_ output: JSONObject) -> HTTPResponse {
        var response = HTTPResponse(status: output[status]?.integer ?? 200)
        for header in headers {
            if let value = output[header.name]?.string { response.headers.append(HTTPField(header.wireName, value)) }
        }
        response.body = body(in: output)
        return response
    }
}

/// A member that stands outside AWS JSON in a form of its own.
public struct WireMember: Sendable {
    /// The name in JSON, by which operations know the member.
    public var name: String
    /// The name in forms, XML, query strings or headers.
    public var wireName: String
    /// The form of its value.
    public var shape: WireShape
    /// The name in the query protocol's JSON responses, if it is not ``name``.
    private(set) var queryJSONName: String?

    /// Creates a member; the wire name is the name unless given.
    public init(_ name: String, as wireName: String? = nil, _ shape: WireShape = .text) {
        self.name = name
        self.wireName = wireName ?? name
        self.shape = shape
    }

    /// This field with another name in the query protocol's JSON responses.
    package func inQueryJSON(_ name: String) -> WireMember {
        var field: WireMember = self
        field.queryJSONName = name
        return field
    }
}

/// The form of a value outside JSON.
public indirect enum WireShape: Sendable {
    /// A string.
    case text
    /// A number or a truth value, which JSON writes without quotes.
    case literal
    /// A time: seconds since 1970 in JSON, an ISO text in forms and XML.
    case time
    /// A structure; members that are not named here are text under their own names.
    case structure([WireMember])
    /// A list: `Name.1` and repeated elements when flattened, otherwise `Name.member.1` and `<Name><member>`.
    case list(WireShape, isFlattened: Bool = true)
    /// A map: `Name.1.KEY` with `Name.1.VALUE` when flattened, otherwise `Name.entry.1.KEY`.
    case map(WireShape, key: String = "key", value: String = "value", isFlattened: Bool = true)
}
