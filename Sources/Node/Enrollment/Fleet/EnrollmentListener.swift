import NodeSettings
import NodeSupport
import SansIO
import Transport

/// The handler of the enrollment listener, whose clients have no certificate.
package final class EnrollmentListener: HTTPRequestHandler {
    package static var limits: HTTPServerConfiguration {
        var limits = HTTPServerConfiguration()
        limits.maximumConnections = 1_024
        limits.maximumBodyBytes = EnrollmentRequest.maximumBytes
        (limits.maximumClientBufferedBytes, limits.maximumLoopBufferedBytes) = (1 << 20, 16 << 20)
        // A round trip to an edge can take seconds, and a lost packet several of them.
        (limits.handshakeTimeout, limits.idleTimeout) = (.seconds(30), .seconds(30))
        return limits
    }

    /// Nil on a standby.
    private let fleet: () -> FleetNode?
    private let referral: () -> MemberReferral?

    package init(fleet: @escaping () -> FleetNode?, referral: @escaping () -> MemberReferral? = { nil }) {
        self.fleet = fleet
        self.referral = referral
    }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let plane = fleet()?.plane else { return reply.send((referral() ?? MemberReferral([])).response) }
        plane.answerEnrollment(request, reply)
    }
}
