/// One complete HTTP request as the layers above the transport see it, whatever the protocol version was.
public struct HTTPRequest: Sendable {
    /// The method in upper case as received, e.g. `POST`.
    public var method: String { didSet { preparation = nil } }
    /// The request target exactly as sent: path and query, still percent-encoded.
    public var target: String { didSet { preparation = nil } }
    /// Header fields in the order received, names in lower case. HTTP/2's `:authority` appears as `host`; other pseudo
    /// headers do not appear.
    public var headers: [HTTPField] { didSet { preparation = nil } }
    /// The whole body; empty when there was none.
    public var body: [UInt8] { didSet { preparation = nil } }
    /// What is known of the connection that carried the request.
    public var connection: HTTPConnectionInfo
    /// Set when the transport could not take the request whole; `body` is then empty.
    public var fault: HTTPRequestFault?
    /// What an I/O loop has computed from this request for its handler. Changing the request discards it.
    package var preparation: (any AnyObject & Sendable)?

    /// Creates a request value.
    public init(
        method: String,
        target: String,
        headers: [HTTPField],
        body: [UInt8],
        connection: HTTPConnectionInfo,
        fault: HTTPRequestFault? = nil
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.connection = connection
        self.fault = fault
    }

    /// The first value of the named header, or nil. `name` must be in lower case.
    public func header(_ name: String) -> String? {
        let length = name.utf8.count
        for index in headers.indices where headers[index].name.utf8.count == length && headers[index].name == name {
            return headers[index].value
        }
        return nil
    }
}

/// One header field; `name` is in lower case.
public struct HTTPField: Hashable, Sendable {
    /// The field name in lower case.
    public var name: String
    /// The field value without surrounding white space.
    public var value: String
    /// The value as it was received, if that is not UTF-8. `value` then reads it as Latin-1 (RFC 9110 §5.5).
    public var opaqueBytes: [UInt8]?

    /// The value as bytes, which is what identifies a key.
    public var bytes: [UInt8] { opaqueBytes ?? Array(value.utf8) }

    /// Creates a field from the bytes that were received.
    public init(_ name: String, bytes: Span<UInt8>) {
        self.init(name, String(utf8OrLatin1: bytes))
        if value.utf8.count != bytes.count { opaqueBytes = [UInt8](copying: bytes) }
    }

    /// Creates a field.
    public init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }

    /// Compares bytes.
    public static func == (left: HTTPField, right: HTTPField) -> Bool {
        TextKey(left.name) == TextKey(right.name) && TextKey(left.value) == TextKey(right.value)
            && left.opaqueBytes == right.opaqueBytes
    }

    /// Hashes bytes.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(TextKey(name))
        hasher.combine(TextKey(value))
    }
}

/// Why a transport hands over a request whose body it did not keep.
public enum HTTPRequestFault: Hashable, Sendable {
    /// The body is longer than the listener's limit, in bytes.
    case bodyTooLarge(limit: Int)
}

/// Facts about the connection of a request.
public struct HTTPConnectionInfo: Hashable, Sendable {
    /// The peer's address without port, e.g. `127.0.0.1` or `::1`; empty when unknown.
    public var remoteAddress: String
    /// True when the connection is protected by TLS.
    public var isSecure: Bool
    /// 1 for HTTP/1.0 and 1.1, 2 for HTTP/2.
    public var majorVersion: Int
    /// The verified client certificate's identity, when the client presented one.
    public var clientIdentity: CertificateIdentity?

    /// Creates a connection description.
    public init(
        remoteAddress: String,
        isSecure: Bool,
        majorVersion: Int,
        clientIdentity: CertificateIdentity? = nil
    ) {
        self.remoteAddress = remoteAddress
        self.isSecure = isSecure
        self.majorVersion = majorVersion
        self.clientIdentity = clientIdentity
    }
}

/// The names that a verified certificate carries (architecture §6).
public struct CertificateIdentity: Hashable, Sendable {
    /// URI subject alternative names, in certificate order.
    public var uris: [String]
    /// DNS subject alternative names, in certificate order.
    public var dnsNames: [String]

    /// Creates an identity from a certificate's subject alternative names.
    public init(uris: [String], dnsNames: [String]) {
        self.uris = uris
        self.dnsNames = dnsNames
    }
}

/// A complete HTTP response. The transport adds `content-length`, `date` and connection management itself.
public struct HTTPResponse: Sendable, Equatable {
    /// The status code.
    public var status: Int
    /// Header fields in order, names in lower case.
    public var headers: [HTTPField]
    /// The whole body.
    public var body: [UInt8]

    /// Creates a response value.
    public init(status: Int, headers: [HTTPField] = [], body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }
}

/// A response that is decided, and can be rendered on any thread.
public struct DeferredResponse: Sendable {
    /// About how many bytes the rendering holds and processes, for turns and memory limits.
    public let estimatedBytes: Int
    /// Renders the response. It may not be called if the client has left.
    public let render: @Sendable () -> HTTPResponse

    /// Creates a response without rendering it.
    public init(estimatedBytes: Int, render: @escaping @Sendable () -> HTTPResponse) {
        self.estimatedBytes = estimatedBytes
        self.render = render
    }
}

/// Answers one request, at once or later, on the event loop (shard) that delivered it.
public protocol HTTPReply: AnyObject {
    /// Sends the response. Only the first call counts; a call after the client has gone is ignored.
    func send(_ response: HTTPResponse)

    /// As ``send(_:)``, but the connection's I/O loop renders the response, if it has one.
    func send(deferred response: DeferredResponse)

    /// Runs once if the client goes away before ``send(_:)``; setting it after that runs it on the spot.
    var onCancel: (() -> Void)? { get set }

    /// Runs once if the client ends its side of the connection before ``send(_:)``; setting it after that runs it on the spot.
    /// Such a client has probably gone, but may still read. So a handler that only waits for something should answer now.
    var onClientEnd: (() -> Void)? { get set }

    /// The connection of the request until the answer; nil if it is of no interest, as in tests.
    var carrier: (any HTTPConnection)? { get }
}

extension HTTPReply {
    /// Renders the response at once.
    public func send(deferred response: DeferredResponse) { send(response.render()) }

    /// Nil.
    public var carrier: (any HTTPConnection)? { nil }

    /// Never runs: where a client cannot end only its side, ``onCancel`` suffices.
    public var onClientEnd: (() -> Void)? {
        get { nil }
        set {}
    }
}

/// A connection, for handlers that keep something for each.
public protocol HTTPConnection: AnyObject {
    /// What the handler knows of the client. The connection releases it when it closes.
    var claim: AnyObject? { get set }

    /// Closes the connection when its requests are answered.
    func endSoon()

    /// Lets the connection's I/O loop prepare later requests. Call it only for an authenticated client.
    func enablePreparation()
}

extension HTTPConnection {
    /// Does nothing, for a connection without an I/O loop.
    public func enablePreparation() {}
}

/// What a server calls with each request. Runs on the connection's event loop and must not block.
public protocol HTTPRequestHandler: AnyObject {
    /// Takes one request and sees to it that `reply` is answered exactly once.
    func handle(_ request: HTTPRequest, _ reply: any HTTPReply)
}
