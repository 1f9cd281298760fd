import AWSWire
import Assembly
import EventModel
import Gateway
import SansIO
import SigV4

/// Responds to the requests that a gateway cannot relay. The client is not authenticated, so the messages name no cell.
package final class GatewayErrors {
    private let refusals: APIRefusals = APIRefusals(AssembledNode.outlines)
    private var generator: SeededGenerator

    package init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    /// Nil if this cell's own API gives the right error, and records it in the audit log. A standby has no `front`.
    package func response(to request: HTTPRequest, because failure: GatewayFailure, front: APIFront?) -> HTTPResponse? {
        guard let error: AWSError = error(failure, request, front) else { return nil }
        return refusals.response(error, to: request, requestID: EventID.make(using: &generator))
    }

    private func error(_ failure: GatewayFailure, _ request: HTTPRequest, _ front: APIFront?) -> AWSError? {
        switch failure {
        case .unknown: nil
        case .wrongSecret: front?.error(.wrongSignature, for: request)
        case .unsupported:
            AWSError(
                AWSErrorKind("NotImplemented", status: 501, fault: .receiver),
                "The cell that hosts the account runs a release that is too old for this gateway. Upgrade that cell."
            )
        case .rejected:
            AWSError(
                AWSErrorKind("AccessDeniedException", status: 403),
                "The cell that hosts the account does not accept requests from this gateway."
            )
        case .lookupIncomplete: Self.unavailable("The access key is invalid, or belongs to a cell that is unreachable.")
        case .uncovered:
            Self.unavailable("The route to the account leads to a cell whose certificate does not cover it.")
        case .unreachable: Self.unavailable("The gateway cannot reach the cell that hosts the account.")
        case .moving: Self.unavailable("The account is moving, or has left the cell that the gateway knows.")
        case .busy: Self.unavailable("Too many requests of this account or address are open at the gateway.")
        case .outcomeUnknown:
            AWSError(
                .outcomeUnknown,
                "The gateway has no response from the cell that hosts the account. The request may have taken effect."
            )
        }
    }

    private static func unavailable(_ reason: String) -> AWSError {
        AWSError(.serviceUnavailable, "\(reason) The request had no effect. Try again later.")
    }
}
