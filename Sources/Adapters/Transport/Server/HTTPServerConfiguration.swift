import HTTP2
import SansIO

/// The limits and deadlines of an ``HTTPServer``.
public struct HTTPServerConfiguration: Sendable, Hashable {
    /// Connections that the kernel may hold before they are accepted.
    public var backlog: Int32 = 1024
    /// Whether other processes of the same user may listen on the port too. The kernel then distributes the connections.
    package var sharesPort: Bool = false
    /// Nil if the listener believes no proxy.
    package var trustedProxies: TrustedProxies?
    /// Open connections of the server. When there is one more, an idle connection is closed, preferably one that has been idle
    /// for long. If none is idle, the new connection is closed. Where clients sign their requests, one address may have a
    /// quarter of the connections before they do.
    public var maximumConnections: Int = 10_000
    /// Bytes of a request's header list; more is answered with 431.
    public var maximumHeaderBytes: Int = 32 << 10
    /// Fields of a request's header list; more is answered with 431.
    public var maximumHeaderCount: Int = 128
    /// Bytes of a request's body. A longer request is handed over without its body and with a fault.
    public var maximumBodyBytes: Int = 4 << 20
    /// The requests whose bodies may grow to ``maximumUploadBytes``. Beyond ``maximumBodyBytes`` they have a budget of their own.
    package var uploadRoutes: [UploadRoute] = []
    package var maximumUploadBytes: Int = Upload.maximumBytes
    /// Bytes of uploads that the server holds for all clients.
    package var uploadBufferBytes: Int = 2 * Upload.bufferBytes
    /// Unread responses may take ``maximumLoopBufferedBytes``, or this if it is more, so that the largest ones have room.
    package var minimumUnreadBytes: Int = 128 << 20
    /// Bytes of bodies and headers that the server holds for all connections of one client: an account whose certificate or signature
    /// the connection has shown, else an address. A request that exceeds it is refused with REFUSED_STREAM or 503.
    public var maximumClientBufferedBytes: Int = 64 << 20
    /// Bytes of bodies and headers that the server holds for all clients.
    public var maximumLoopBufferedBytes: Int = 256 << 20
    /// Bytes of a chunked HTTP/1.1 body that are no content: chunk sizes, extensions and trailers. Each byte of content allows
    /// one more.
    public var maximumChunkOverheadBytes: Int = 128 << 10
    /// Chunks of fewer than 64 bytes in one HTTP/1.1 body.
    public var maximumSmallChunks: Int = 16_384
    /// The trailers of HTTP/1.1 requests that handlers get as header fields, by name in lower case. Others are dropped.
    public var mergedTrailers: Set<String> = []
    /// Requests of one HTTP/2 connection that handlers may hold. At this number nothing more is read from the connection.
    public var maximumRequestsInFlight: Int = 512
    /// Requests of one HTTP/1.1 connection that may wait behind the present one. Further ones are ignored, and the connection
    /// closes after the last answer.
    public var maximumPipelinedRequests: Int = 64
    /// The other limits for HTTP/2 connections. The limits above replace its limits for headers and bodies.
    public var http2 = HTTP2Settings()
    /// Whether a listener without TLS accepts HTTP/2 from clients that use it without an upgrade (RFC 9113 §3.3).
    public var acceptsPlainTextHTTP2 = true
    /// The time from accepting a connection to the end of the TLS handshake.
    public var handshakeTimeout: Duration = .seconds(10)
    /// Messages of TLS's handshake protocol, such as key updates, that a client may send after the handshake in each
    /// `budgetWindow` of ``http2``. Applies to HTTP/1.1, too.
    public var handshakeMessages: UInt32 = 20
    /// The time from the first byte of a request's header to its last one. Without TLS also the time from accepting a connection
    /// to the first byte.
    public var headerTimeout: Duration = .seconds(10)
    /// The time from the end of a request's header to the end of its body.
    public var bodyTimeout: Duration = .seconds(30)
    /// How long a connection may be idle.
    public var idleTimeout: Duration = .seconds(75)
    /// The time in which a client must accept ``minimumWriteBytes`` of the output that waits for it, and a part of each HTTP/2
    /// stream's answer.
    public var writeTimeout: Duration = .seconds(30)
    /// Bytes that a client must accept in each ``writeTimeout`` while output waits for its socket or its HTTP/2 windows. Otherwise
    /// the connection closes.
    public var minimumWriteBytes: Int = 1024
    /// Whether the deadlines of HTTP/2 follow progress: ``bodyTimeout`` applies to each 16 KB of a body, and output counts as
    /// accepted when TCP acknowledges it.
    public var toleratesSlowLinks: Bool = false
    /// How long a handler may take for an HTTP/1.x request when the client has ended its side of the connection. After this time
    /// the reply is cancelled and the connection closes. The server cannot know whether such a client is gone or still reads.
    public var halfCloseGrace: Duration = .seconds(1)
    /// How often the certificate of a connected client is verified again. It may have expired, been revoked, or lost its authority
    /// in a reload.
    public var trustCheckInterval: Duration = .seconds(15)
    /// How long open requests may take to finish when the client's certificate is no longer valid. Then the connection is closed.
    public var distrustGrace: Duration = .seconds(15)
    /// How long a closing connection waits until the client closes its side, so that the last answer is not lost.
    public var lingerTimeout: Duration = .seconds(2)
    /// Bytes that are read and ignored while closing.
    public var lingerBytes: Int = 1 << 20
    /// When this many bytes of output wait for the socket, writing and reading stop. They continue at a quarter of it.
    public var outputHighWaterBytes: Int = 256 << 10

    /// The defaults, which suit a public listener.
    public init() {}

    /// Every problem, in words; empty when the configuration can be used.
    public func validate() -> [String] {
        var found: [String] = []
        let positive = [
            ("backlog", Int(backlog)), ("maximumConnections", maximumConnections),
            ("maximumRequestsInFlight", maximumRequestsInFlight),
            ("maximumPipelinedRequests", maximumPipelinedRequests), ("handshakeMessages", Int(handshakeMessages)),
            ("maximumSmallChunks", maximumSmallChunks),
        ]
        for (name, value) in positive where value < 1 { found.append("\(name) must be at least 1") }
        if maximumHeaderBytes < 1024 { found.append("maximumHeaderBytes must be at least 1024") }
        if maximumHeaderCount < 8 { found.append("maximumHeaderCount must be at least 8") }
        if maximumBodyBytes < 0 { found.append("maximumBodyBytes must not be negative") }
        if maximumChunkOverheadBytes < 1024 { found.append("maximumChunkOverheadBytes must be at least 1024") }
        if maximumClientBufferedBytes < maximumBodyBytes {
            found.append("maximumClientBufferedBytes must be at least maximumBodyBytes")
        }
        if maximumLoopBufferedBytes < maximumClientBufferedBytes {
            found.append("maximumLoopBufferedBytes must be at least maximumClientBufferedBytes")
        }
        if minimumWriteBytes < 1 { found.append("minimumWriteBytes must be at least 1") }
        if lingerBytes < 0 { found.append("lingerBytes must not be negative") }
        if outputHighWaterBytes < 16 << 10 { found.append("outputHighWaterBytes must be at least 16384") }
        for (name, value) in timeouts where value < .milliseconds(1) || value > .seconds(86_400) {
            found.append("\(name) must be between 1 ms and 24 h")
        }
        for problem in http2.problems() { found.append("http2: " + problem) }
        if http2.maximumBufferedBytes < maximumBodyBytes {
            found.append("http2: maximumBufferedBytes must be at least maximumBodyBytes")
        }
        return found
    }

    private var timeouts: [(String, Duration)] {
        [
            ("handshakeTimeout", handshakeTimeout), ("headerTimeout", headerTimeout), ("bodyTimeout", bodyTimeout),
            ("idleTimeout", idleTimeout), ("writeTimeout", writeTimeout), ("lingerTimeout", lingerTimeout),
            ("halfCloseGrace", halfCloseGrace), ("trustCheckInterval", trustCheckInterval),
            ("distrustGrace", distrustGrace),
        ]
    }

    /// Connections that one address may have before anybody signs a request on them.
    var unsignedConnections: Int { max(16, maximumConnections / 4) }

    /// The HTTP/2 limits, including the common ones.
    var effectiveHTTP2: HTTP2Settings {
        var settings = http2
        settings.maximumHeaderListBytes = maximumHeaderBytes
        settings.maximumHeaderCount = maximumHeaderCount
        settings.maximumBodyBytes = maximumBodyBytes
        if toleratesSlowLinks { settings.bodyProgressBytes = 16 << 10 }
        return settings
    }

    /// How often deadlines are checked. No check is late by more than a quarter of the shortest deadline.
    var sweepInterval: Duration {
        let shortest = timeouts.map(\.1).min() ?? .seconds(1)
        return min(.seconds(1), max(.milliseconds(5), shortest / 4))
    }
}

/// Why a server or a port could not be opened.
public struct InvalidConfiguration: Error, Hashable, CustomStringConvertible {
    /// Every problem of the configuration, in words.
    public var problems: [String]

    /// The problems in one line.
    public var description: String { problems.joined(separator: "; ") }
}
