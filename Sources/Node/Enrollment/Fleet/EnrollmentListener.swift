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

    package init(fleet: @escaping () -> FleetNode?) { self.fleet = fleet }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.method == "POST", [RenewalRequest.path, SignedRoots.nodePath].contains(request.target) {
            guard let nodes = fleet()?.nodes else {
                return reply.send(AdminResponse.text(503, fleet()?.issuerObstacle ?? "it is not the leader"))
            }
            return nodes.desk.answer(request, reply)
        }
        if request.method == "POST", request.target == NodeEnrollmentRequest.path {
            guard let desk = fleet()?.invitationDesk else {
                return reply.send(AdminResponse.text(503, fleet()?.issuerObstacle ?? "it is not the leader"))
            }
            return desk.answer(request, reply)
        }
        guard request.method == "POST", [EnrollmentRequest.path, SignedRoots.path].contains(request.target) else {
            return reply.send(HTTPResponse(status: 404))
        }
        guard let enrollment = fleet()?.enrollment else {
            return reply.send(AdminResponse.text(503, fleet()?.enrollmentObstacle ?? "it is not the leader"))
        }
        if request.target == SignedRoots.path {
            enrollment.answerRoots(request, reply)
        } else {
            enrollment.answer(request, reply)
        }
    }
}
