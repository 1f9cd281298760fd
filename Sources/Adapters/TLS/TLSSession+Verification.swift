import COpenSSL
import SansIO

/// The data with which a client resumes a session with a server that it has verified. Use each once (RFC 8446 §C.4).
///
/// `@unchecked Sendable`: the session is only passed to OpenSSL, whose reference counts and locks are safe for threads.
public final class TLSResumption: @unchecked Sendable {
    /// The `SSL_SESSION`.
    let session: OpaquePointer
    /// The server name that was verified.
    let serverName: String?
    /// The generation of the ``TLSSnapshot`` that it was verified with.
    let generation: UInt64
    /// Until when the server's chain is valid, in milliseconds since the epoch.
    let validUntil: Int64

    /// Takes over one reference.
    init(owning session: OpaquePointer, serverName: String?, generation: UInt64, validUntil: Int64) {
        self.session = session
        self.serverName = serverName
        self.generation = generation
        self.validUntil = validUntil
    }

    deinit { SSL_SESSION_free(session) }
}

extension TLSSession {
    /// Returns and removes the data of the server's last ticket, for one later connection to the same server; nil when the
    /// server has sent none yet. Tickets come with the first bytes after the handshake.
    public func takeResumption() -> TLSResumption? {
        defer { resumption = nil }
        return resumption
    }

    /// Whether ``revalidate()`` has something to verify, because the context was reloaded or a certificate has expired.
    package var needsRevalidation: Bool {
        isEstablished
            && (context.generation != verifiedGeneration || context.clock().milliseconds > validUntil)
    }

    /// Whether the other side's certificate is verified.
    package var verifiesPeer: Bool { snapshot.trust != nil }

    /// Whether this side's certificate was replaced since the connection was made.
    package var hasFormerCertificate: Bool {
        let current = context.snapshot
        guard current !== snapshot else { return false }
        guard let former = SSL_CTX_get0_certificate(snapshot.context),
            let present = SSL_CTX_get0_certificate(current.context)
        else { return false }
        return X509_cmp(former, present) != 0
    }

    /// Verifies the other side's certificate again, with the present authorities and revocation lists. Does so only after a
    /// reload, or when a certificate has expired.
    ///
    /// - Returns: nil when it is valid, or when there is none; otherwise why the connection must end.
    public func revalidate() -> TLSError? {
        guard isEstablished else { return nil }
        let current = context.snapshot
        let now = context.clock()
        if current.generation == verifiedGeneration, now.milliseconds <= validUntil { return nil }
        guard let trust = current.trust, let leaf = SSL_get0_peer_certificate(ssl) else {
            verifiedGeneration = current.generation
            validUntil = .max
            return nil
        }
        let received = SSL_get_peer_cert_chain(ssl)
        var intermediates = (0..<max(0, busbar_stack_count(received))).compactMap {
            busbar_stack_certificate(received, $0)
        }
        // After a resumption a server has only the leaf; the rest of the chain is in the ticket.
        let kept = isResumed ? ticketFacts(SSL_get_session(ssl))?.intermediates ?? [] : []
        let parsed = kept.compactMap { X509Certificate(der: $0) }
        intermediates += parsed.map(\.pointer)
        let usage: CertificateUsage = context.role == .server ? .client : .server
        let verdict = withExtendedLifetime(parsed) {
            trust.verify(leaf: leaf, intermediates: intermediates, usage: usage, now: now)
        }
        switch supersession.map(TrustStore.Verdict.refused) ?? verdict {
        case .valid(let until):
            verifiedGeneration = current.generation
            validUntil = until
            return nil
        case .refused(let error):
            context.counting.revalidationFailed(error)
            return error
        }
    }

    /// Verifies the chain in a handshake's `X509_STORE_CTX`.
    func verifyPeer(_ store: OpaquePointer) -> Bool {
        guard let trust = snapshot.trust else { return false }
        let usage: CertificateUsage = context.role == .server ? .client : .server
        switch trust.verify(store, usage: usage, now: context.clock()) {
        case .valid(let until):
            validUntil = until
            return true
        case .refused(let error):
            verificationError = error
            return false
        }
    }

    /// Lets a client resume a session, unless the server would have to be verified again.
    func offer(_ resumption: TLSResumption) {
        guard resumption.generation == snapshot.generation, resumption.serverName == serverName,
            context.clock().milliseconds <= resumption.validUntil,
            SSL_set_session(ssl, resumption.session) == 1
        else {
            ERR_clear_error()
            context.counting.resumptionRefused()
            return
        }
        validUntil = resumption.validUntil
    }

    /// Takes over one reference to a session that the server allows to resume.
    func keep(_ session: OpaquePointer) {
        resumption = TLSResumption(
            owning: session,
            serverName: serverName,
            generation: snapshot.generation,
            validUntil: validUntil
        )
    }

    /// Writes ``TicketFacts`` into the session that the next ticket holds.
    func fillTicket() -> Bool {
        // A resumed session keeps the facts of the full handshake, so that new tickets cannot outlast the client's chain.
        if isResumed { return true }
        guard let session = SSL_get_session(ssl) else { return false }
        let chain = SSL_get0_verified_chain(ssl)
        let count = max(0, Int(busbar_stack_count(chain)))
        let between = count > 2 ? 1..<(count - 1) : 1..<1
        let intermediates = between.compactMap { index in
            busbar_stack_certificate(chain, Int32(index)).map { pointer -> [UInt8] in
                X509_up_ref(pointer)
                return X509Certificate(owning: pointer).der
            }
        }
        guard let bytes = TicketFacts(validUntil: validUntil, intermediates: intermediates).encoded else { return true }
        return SSL_SESSION_set1_ticket_appdata(session, bytes, bytes.count) == 1
    }

    /// Decides on a client's ticket that was decrypted with this snapshot's keys.
    func takeTicket(_ session: OpaquePointer) -> Bool {
        guard let facts = ticketFacts(session), context.clock().milliseconds <= facts.validUntil else {
            resumptionRefused()
            return false
        }
        validUntil = facts.validUntil
        return true
    }

    /// Counts a client that must be verified in full.
    func resumptionRefused() {
        context.counting.resumptionRefused()
    }

    private func ticketFacts(_ session: OpaquePointer?) -> TicketFacts? {
        var data: UnsafeMutableRawPointer?
        var count = 0
        guard let session, SSL_SESSION_get0_ticket_appdata(session, &data, &count) == 1, let data else { return nil }
        return TicketFacts(Array(UnsafeRawBufferPointer(start: data, count: count)))
    }
}

extension TLSSession {
    /// The other side's certificate; nil when it has sent none, or when it was not verified.
    public var peerCertificate: X509Certificate? {
        guard isEstablished, snapshot.trust != nil, SSL_get_verify_result(ssl) == Int(X509_V_OK),
            let certificate = SSL_get1_peer_certificate(ssl)
        else { return nil }
        return X509Certificate(owning: certificate)
    }
}
