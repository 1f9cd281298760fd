import HTTP2
import NIOCore
import TLS

extension ClientConnection {
    /// Verifies the peer's certificate again: since the handshake it may have expired, been revoked, or lost its authority. A
    /// connection to a peer that is no longer trusted takes no more streams, lets open ones finish for a limited time, and ends.
    ///
    /// - Parameters:
    ///   - now: monotonic nanoseconds.
    ///   - settings: the limits.
    func checkTrust(_ now: UInt64, _ settings: PeerLinkSettings) {
        if let distrustedAt {
            guard now - min(now, distrustedAt) > settings.distrustGrace.clampedNanoseconds else { return }
            close(distrust("it has not finished in time"))
            return
        }
        guard let tls, tls.needsRevalidation, shard.trustChecksLeft > 0 else { return }
        shard.trustChecksLeft -= 1
        guard let error = tls.revalidate() else { return }
        distrustedAt = now
        // For streams that are still open when the connection ends.
        failure = failure ?? distrust(error.reason)
        leave()
    }

    /// True while the connection takes streams although this node's certificate was replaced since it was made.
    var hasFormerCertificate: Bool { phase == .open && tls?.hasFormerCertificate == true }

    /// Takes no more streams when this node's certificate was replaced, because a peer identifies this node by the certificate of
    /// the connection. Open streams finish, and the peer is told that no more follow.
    func leaveForNewCertificate() {
        guard hasFormerCertificate else { return }
        leftByItself = true
        phase = .leaving
        session?.announceShutdown()
        owner?.connectionIsLeaving(self, sentAway: false)
        scheduleDrain()
    }

    private func distrust(_ reason: String) -> ClientFailure {
        let text = "the certificate of \(target.endpoint) is not valid any more: \(reason)"
        return ClientFailure(.handshake, text, mayHaveArrived: true)
    }
}
