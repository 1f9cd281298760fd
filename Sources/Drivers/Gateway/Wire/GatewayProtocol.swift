import EventModel
import SansIO

/// The names by which gateways and hosting cells recognize each other.
package enum GatewayProtocol {
    /// Opens a channel of ``GatewayFrame``s.
    package static let channelPath: String = "/peer/v1/gateway"
    /// Responds with 204 if the node would accept the channel. A release without gateways responds with 404 here, whereas it would
    /// wait for the end of a channel's body.
    package static let preflightPath: String = "/peer/v1/gateway/preflight"

    /// The DNS name in the certificate of a gateway.
    package static func certificateName(trustDomain: String) -> String { "gateway.role.\(trustDomain)" }

    /// Whether a verified certificate belongs to a gateway. Wildcards do not count.
    package static func isGateway(_ identity: CertificateIdentity, trustDomain: String) -> Bool {
        let name = certificateName(trustDomain: trustDomain)
        return NodeIdentity(identity, trustDomain: trustDomain) != nil
            && identity.dnsNames.contains { $0.lowercased() == name }
    }
}

/// Whether a cell serves an account.
package enum AccountHosting: Sendable {
    case serving
    /// The account is frozen for a move.
    case paused
    case absent
}

/// Why a cell has no result for a call.
enum Decline: UInt8, Error {
    /// The node is not the leader, or is stopping.
    case notServing = 1
    case paused = 2
    case notHosted = 3
    case busy = 4
    case malformed = 5
    /// The request ran, but too many responses of its account were unsent. In all other cases it did not run.
    case responseDropped = 6
}
