import HTTP2
import NIOCore
import TLS

extension ServerConnection {
    /// Whether no more streams start here, by either side's decision.
    var isRetired: Bool { clientLeaves || hasLeftForNewCertificate || isShuttingDown || distrustedAt != nil }

    /// Verifies the client's certificate now, if the trust has changed. ``checkTrust(_:)`` reaches a connection only after seconds.
    func verifyClient() -> Bool { distrustedAt == nil && tls?.revalidate() == nil }

    /// Whether ``checkTrust(_:)`` has something to verify.
    var needsTrustCheck: Bool {
        distrustedAt == nil && (phase == .http1 || phase == .http2) && tls?.needsRevalidation == true
    }

    /// Verifies the client's certificate again: since the handshake it may have expired, been revoked, or lost its authority. If it
    /// is no longer valid, the client is asked to leave, and open requests can finish.
    ///
    /// - Parameter now: monotonic nanoseconds.
    func checkTrust(_ now: UInt64) {
        guard needsTrustCheck, tls?.revalidate() != nil else { return }
        distrustedAt = now
        shard.counters.connectionsDistrusted.increment()
        guard phase == .http2 else {
            beginShutdown()
            return
        }
        // The first GOAWAY refuses no stream, so that requests on their way are accepted (RFC 9113 §6.8).
        session?.announceShutdown()
        drain()
    }

    /// Asks a peer to make a new connection once this node's certificate was replaced. A peer identifies this node by the
    /// certificate of the connection, and would refuse answers for accounts that only the new one names. Open streams finish,
    /// however long they take.
    func leaveForNewCertificate() {
        guard phase == .http2, !hasLeftForNewCertificate, let tls, tls.verifiesPeer, tls.hasFormerCertificate
        else { return }
        hasLeftForNewCertificate = true
        session?.announceShutdown()
        drain()
    }

    /// Ends a connection in steps when its client's certificate is no longer valid.
    ///
    /// - Parameter now: monotonic nanoseconds.
    func endDistrusted(_ now: UInt64) {
        guard let distrustedAt else { return }
        let grace = shard.configuration.distrustGrace
        if hasPassed(grace, since: distrustedAt, now) {
            closeNow()
        } else if !isShuttingDown, hasPassed(min(.seconds(1), grace / 2), since: distrustedAt, now) {
            beginShutdown()
        }
    }
}
