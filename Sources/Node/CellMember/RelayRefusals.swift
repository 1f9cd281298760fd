import AWSWire
import Assembly
import EventModel
import NodeSupport
import SansIO

/// Why a member has no answer for a client.
enum RelayRefusal: Equatable {
    case noActive
    case busy
    case tooLarge
    case outcomeUnknown
    case superseded(String)

    fileprivate var error: AWSError {
        switch self {
        case .noActive:
            AWSError(.serviceUnavailable, "No node of this cell can respond at present. Try again in a moment.")
        case .busy:
            AWSError(
                .serviceUnavailable,
                "Too many requests wait for the leader of this cell. Try again in a moment."
            )
        case .superseded(let reason): AWSError(.serviceUnavailable, reason)
        case .tooLarge:
            AWSError(.requestTooLarge, "The request is longer than nodes of this cell take from each other.")
        case .outcomeUnknown:
            AWSError(
                .outcomeUnknown,
                "The leader of this cell did not respond. The request may have taken effect or not."
            )
        }
    }
}

/// Writes the answers of a member that cannot have a request answered, in the form that the client understands.
final class RelayRefusals {
    private let calls = APIRefusals(AssembledNode.outlines)
    private var generator: SeededGenerator

    /// - Parameter seed: seeds the ids of requests.
    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    func response(
        _ refusal: RelayRefusal,
        to request: HTTPRequest,
        _ listener: CellFront.Listener
    ) -> HTTPResponse {
        let error = refusal.error
        // The admin endpoints may be on the API listener, too.
        guard listener == .api, calls.isCall(request) else {
            return AdminResponse.json(["error": .string(error.message)], status: error.kind.status)
        }
        return calls.response(error, to: request, requestID: EventID.make(using: &generator))
    }
}
