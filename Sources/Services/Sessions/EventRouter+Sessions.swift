import Router
import ServiceKit

extension EventRouter {
    /// Adds role sessions and web identities. Call it before the start, and after IAM is installed.
    package func installSessions() {
        attach(SessionIssuer(self))
        attach(WebIdentityVerifier(self))
        durableServices.add(sessions.keys.table)
    }

    package var sessions: SessionIssuer { attached(SessionIssuer.self) }

    package var webIdentities: WebIdentityVerifier { attached(WebIdentityVerifier.self) }
}
