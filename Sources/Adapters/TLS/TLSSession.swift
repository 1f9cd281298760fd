import COpenSSL
import NIOCore
import SansIO

/// One TLS connection without a socket: encrypted bytes in and out on one side, plain bytes on the other.
///
/// Not `Sendable`: it belongs to one event loop.
public final class TLSSession {
    /// The state of the handshake.
    public enum HandshakeStatus: Equatable {
        /// More bytes from the other side are needed.
        case needsInput
        /// Done; plain bytes may flow.
        case complete
        /// Failed; ``output`` may contain an alert for the other side.
        case failed(TLSError)
    }

    /// The result of reading.
    public enum ReadResult: Equatable {
        /// That many plain bytes were stored.
        case bytes(Int)
        /// More bytes from the other side are needed.
        case needsInput
        /// The other side has sent its closing alert.
        case closed
        /// The connection is broken; ``output`` may contain an alert.
        case failed(TLSError)
    }

    let ssl: OpaquePointer
    let context: TLSContext
    /// The context's certificates and policy when the connection started.
    let snapshot: TLSSnapshot
    /// For a client, the name that the server's certificate must contain, if there is one.
    let serverName: String?
    private let buffers = TLSBuffers()
    /// Until when the last verification of the other side's chain is valid, in milliseconds since the epoch.
    var validUntil = Int64.max
    /// The generation of the snapshot that it was last verified with.
    var verifiedGeneration: UInt64
    /// Why the other side's chain was refused.
    var verificationError: TLSError?
    /// The data of the server's last ticket.
    var resumption: TLSResumption?
    /// What the other side has stated in the handshake.
    var peerStatement: IncarnationStatement = IncarnationStatement()
    /// True once the handshake is done.
    public private(set) var isEstablished = false
    private var isBroken = false
    private var closeSent = false
    private var keepsBuffers = false
    private var hasRead = false
    private var messageBudget = RateBudget(capacity: 20, window: .seconds(10))
    /// True once the other side has sent more messages of the handshake protocol than ``limitMessages(_:within:)`` allows.
    /// Nothing more is read then.
    package private(set) var isOverMessageLimit = false

    /// A connection with a read of this size counts as busy and keeps OpenSSL's buffers, so that they are not allocated for each read.
    /// Idle connections free them.
    private static let busyBytes = 8 << 10

    /// Creates one end of a connection.
    ///
    /// - Parameters:
    ///   - context: certificates and policy, as they are now.
    ///   - serverName: for a client, the name that is sent (SNI) and that the server's certificate must contain. An IP address
    ///     is not sent, and compared with the certificate's IP names.
    ///   - resumption: for a client, the data of an earlier connection to the same server. Ignored when it is for another name,
    ///     when the context was reloaded since, or when a certificate of the server has expired.
    /// - Throws: ``TLSError`` when out of memory or when the name is not valid.
    public init(
        context: TLSContext,
        serverName: String? = nil,
        resuming resumption: TLSResumption? = nil
    ) throws(TLSError) {
        ERR_clear_error()
        let snapshot = context.snapshot
        guard let ssl = SSL_new(snapshot.context) else { throw TLSError.fromQueue("new connection") }
        guard let bio = buffers.makeBIO() else {
            SSL_free(ssl)
            throw TLSError.fromQueue("new connection")
        }
        // One BIO serves both directions. SSL_free frees it.
        SSL_set_bio(ssl, bio, bio)
        self.ssl = ssl
        self.context = context
        self.snapshot = snapshot
        self.serverName = serverName
        verifiedGeneration = snapshot.generation
        // Safe, because `deinit` frees the SSL.
        SSL_set_ex_data(ssl, 0, Unmanaged.passUnretained(self).toOpaque())
        switch context.role {
        case .server:
            SSL_set_accept_state(ssl)
        case .client:
            SSL_set_connect_state(ssl)
            if let serverName { try setServerName(serverName) }
            if let resumption { offer(resumption) }
        }
    }

    private func setServerName(_ name: String) throws(TLSError) {
        if busbar_SSL_set1_ip(ssl, name) == 1 { return }
        guard busbar_SSL_set_tlsext_host_name(ssl, name) == 1, SSL_set1_host(ssl, name) == 1 else {
            throw TLSError.fromQueue("server name")
        }
    }

    deinit {
        // OpenSSL forbids resuming a session whose connection ended without closing alerts. A lost connection is no reason
        // against resuming, so both alerts are marked as done.
        if isEstablished, !isBroken { SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN) }
        SSL_free(ssl)
    }

    /// Limits the messages of the handshake protocol after the handshake, and the alerts that answer attempts to start another
    /// one: a key update has a few bytes and costs far more time than data (RFC 8446 §4.6.3). The default is 20 in 10 seconds.
    ///
    /// - Parameters:
    ///   - count: how many.
    ///   - window: the time over which the budget refills.
    package func limitMessages(_ count: UInt32, within window: Duration) {
        messageBudget = RateBudget(capacity: count, window: window)
    }

    /// Runs inside OpenSSL.
    func noteMessage() {
        guard isEstablished, !messageBudget.spend(now: NIODeadline.now().uptimeNanoseconds) else { return }
        isOverMessageLimit = true
        buffers.inputIsShut = true
    }

    /// How many received bytes OpenSSL has not taken yet.
    var unreadBytes: Int { buffers.input.readableBytes }

    /// Takes encrypted bytes from the other side.
    public func receive(_ bytes: ByteBuffer) {
        if bytes.readableBytes >= Self.busyBytes { keepBuffers() }
        if buffers.input.readableBytes == 0 {
            buffers.input = bytes
        } else {
            buffers.input.writeImmutableBuffer(bytes)
        }
    }

    /// Releases the input buffer when it is read completely, so that the socket can use its memory again.
    public func releaseInput() {
        if buffers.input.readableBytes == 0 { buffers.input = ByteBuffer() }
    }

    /// Encrypted bytes for the other side.
    public var output: ByteBuffer { buffers.output }

    /// How many encrypted bytes wait to be sent.
    public var outputBytes: Int { buffers.output.readableBytes }

    /// Clears ``output`` after it was sent. Its memory is used again when nobody else holds it.
    public func clearOutput() {
        buffers.output.clear()
    }

    /// Exchanges ``output`` for another buffer, which takes the next encrypted bytes.
    public func swapOutput(with other: inout ByteBuffer) {
        swap(&buffers.output, &other)
    }

    /// Continues the handshake.
    public func handshake() -> HandshakeStatus {
        if isEstablished { return .complete }
        if isBroken { return .failed(TLSError(operation: "handshake", reason: "failed before")) }
        ERR_clear_error()
        let result = SSL_do_handshake(ssl)
        if result == 1 {
            isEstablished = true
            // Not with the certificate, which a resumed session does not verify again.
            if let error = supersession {
                (isEstablished, isBroken) = (false, true)
                context.counting.failed(error)
                return .failed(error)
            }
            context.counting.handshakeCompleted(resumed: isResumed)
            return .complete
        }
        if SSL_get_error(ssl, result) == SSL_ERROR_WANT_READ { return .needsInput }
        isBroken = true
        let error = handshakeError()
        context.counting.failed(error)
        return .failed(error)
    }

    private func handshakeError() -> TLSError {
        var error = TLSError.fromQueue("handshake")
        if let verificationError {
            error.code = verificationError.code
            error.reason += ": " + verificationError.reason
        } else if error.code == .other {
            error.code = .protocolError
        }
        if error.reason.hasSuffix("alert handshake failure") || error.reason.hasSuffix("alert insufficient security") {
            error.reason += cipherAdvice
        }
        return error
    }

    /// Ends the reason of a handshake that a web server has ended before it chose a cipher. Empty in all other cases.
    package var cipherAdvice: String {
        guard context.role == .client, !isEstablished, context.configuration.policy.isForWebServers,
            SSL_get_pending_cipher(ssl) == nil, SSL_get0_peer_certificate(ssl) == nil
        else { return "" }
        return "; the server may have only CBC or other outdated ciphers. "
            + "Busbar needs TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20"
    }

    /// Decrypts one record into `target`, which must not be empty. Call it until it returns ``ReadResult/needsInput``.
    public func read(into target: UnsafeMutableRawBufferPointer) -> ReadResult {
        if isBroken { return .failed(TLSError(operation: "read", reason: "failed before")) }
        ERR_clear_error()
        var count = 0
        let result = SSL_read_ex(ssl, target.baseAddress, target.count, &count)
        if result == 1 {
            hasRead = true
            return .bytes(count)
        }
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ:
            return .needsInput
        case SSL_ERROR_ZERO_RETURN:
            return .closed
        default:
            isBroken = true
            if isOverMessageLimit {
                ERR_clear_error()
                return .failed(TLSError(.protocolError, operation: "read", reason: "too many handshake messages"))
            }
            let error = TLSError.fromQueue("read")
            // In TLS 1.3 a client completes its handshake before the server has verified its certificate. A refusal arrives
            // here, before any data.
            if error.code == .refusedByPeer, !hasRead { context.counting.failed(error) }
            return .failed(error)
        }
    }

    /// Encrypts all of `bytes` to ``output``. The handshake must be complete.
    ///
    /// - Returns: nil, or why the connection failed.
    public func write(_ bytes: UnsafeRawBufferPointer) -> TLSError? {
        precondition(isEstablished, "nothing may be written before the handshake is done")
        if isBroken || closeSent { return TLSError(operation: "write", reason: "closed") }
        var rest = bytes
        while !rest.isEmpty {
            ERR_clear_error()
            var count = 0
            guard SSL_write_ex(ssl, rest.baseAddress, rest.count, &count) == 1 else {
                isBroken = true
                return TLSError.fromQueue("write")
            }
            rest = UnsafeRawBufferPointer(rebasing: rest[count...])
        }
        return nil
    }

    /// Keeps OpenSSL's two buffers between records. For a busy connection. From version 3.2 on, OpenSSL keeps only the one for
    /// reading, and allocates the other one for each write.
    func keepBuffers() {
        guard !keepsBuffers else { return }
        keepsBuffers = true
        busbar_SSL_clear_mode(ssl, Int(SSL_MODE_RELEASE_BUFFERS))
    }

    /// Frees the buffers that ``keepBuffers()`` keeps. For an idle connection.
    package func releaseSpareMemory() {
        guard keepsBuffers else { return }
        keepsBuffers = false
        busbar_SSL_set_mode(ssl, Int(SSL_MODE_RELEASE_BUFFERS))
        // Does nothing while they contain a part of a record. Then they are freed after the next record.
        _ = SSL_free_buffers(ssl)
    }

    /// Writes the closing alert to ``output``. Does nothing when called again, before the handshake or on a broken connection.
    public func close() {
        guard isEstablished, !isBroken, !closeSent else { return }
        closeSent = true
        ERR_clear_error()
        _ = SSL_shutdown(ssl)
        ERR_clear_error()
    }

    /// The protocol that ALPN agreed on, e.g. `h2`; nil when the other side did not use ALPN.
    public var applicationProtocol: String? {
        var bytes: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        SSL_get0_alpn_selected(ssl, &bytes, &count)
        guard let bytes, count > 0 else { return nil }
        return String(decoding: UnsafeBufferPointer(start: bytes, count: Int(count)), as: UTF8.self)
    }

    /// The protocol version, e.g. `TLSv1.3`.
    public var version: String { String(cString: SSL_get_version(ssl)) }

    /// True when the handshake resumed an earlier session.
    public var isResumed: Bool { SSL_session_reused(ssl) == 1 }

    /// The names in the other side's certificate; nil when it has sent none, when it was not verified, or for an inquiry.
    public var peerIdentity: CertificateIdentity? { peerStatement.isInquiry ? nil : peerCertificate?.identity }
}
