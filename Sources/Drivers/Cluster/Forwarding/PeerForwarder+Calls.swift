import EventModel
import PeerProtocol
import SansIO

/// Why a call to another cell has no result.
public struct CallFailure: Error, Equatable, Sendable, CustomStringConvertible {
    /// The kinds of failure.
    public enum Code: String, Sendable {
        /// No cell is known to host the account.
        case noRoute
        /// The cell cannot be reached, or cannot serve the account now.
        case unavailable
        /// The cell runs a release without the method.
        case unsupported
        /// The handler or the check of the certificate refused the call, or it is too large.
        case rejected
    }

    /// The kind of failure.
    public var code: Code
    /// What happened, for a person.
    public var message: String
    /// Whether the handler may have run.
    public var mayHaveArrived: Bool

    /// Creates a failure.
    public init(_ code: Code, _ message: String, mayHaveArrived: Bool = false) {
        self.code = code
        self.message = message
        self.mayHaveArrived = mayHaveArrived
    }

    /// Code and message.
    public var description: String { "\(code.rawValue): \(message)" }
}

/// Requests to the handlers of other cells.
extension PeerForwarder {
    private struct PendingCall {
        let method: String
        let account: AccountID
        let frame: [UInt8]
        let deadline: Timestamp
        let retryUntil: Timestamp
        let isIdempotent: Bool
        let completion: (Result<[UInt8], CallFailure>) -> Void
        var attempts: Int = 0
        var mayHaveArrived: Bool = false
    }

    /// How long a call is retried at most: longer than a failover or a short move.
    private static let callPatience: Duration = .seconds(8)

    /// Calls the cell that hosts an account. A response counts only if the cell's certificate covers the account.
    ///
    /// - Parameters:
    ///   - call: the request.
    ///   - timeout: how long the call is retried, and how long an attempt may make no progress.
    ///   - isIdempotent: whether the call is also retried when the handler may have run.
    ///   - completion: receives the body of the response, on a later turn.
    public func call(
        _ call: CallFrame,
        timeout: Duration,
        isIdempotent: Bool = false,
        completion: @escaping (Result<[UInt8], CallFailure>) -> Void
    ) {
        guard call.body.count <= CallFrame.maximumBodyBytes else {
            let text = "A request to another cell can have at most \(CallFrame.maximumBodyBytes) bytes."
            _ = clock.schedule(after: .zero, for: .node) { completion(.failure(CallFailure(.rejected, text))) }
            return
        }
        var call = call
        call.organization = call.source.flatMap(organization)
        attempt(
            PendingCall(
                method: call.method,
                account: call.account,
                frame: call.encoded,
                deadline: clock.now + timeout,
                retryUntil: clock.now + min(timeout, Self.callPatience),
                isIdempotent: isIdempotent,
                completion: completion
            )
        )
    }

    private func attempt(_ call: PendingCall) {
        let timeout = max(.milliseconds(1), call.deadline - clock.now)
        ask(cellOf: call.account, timeout: timeout, frame: { _ in call.frame }) { [self] result in
            switch result {
            case .success(let reply):
                switch body(of: reply, to: call) {
                case .success(let body): call.completion(.success(body))
                case .failure(let failure): retry(call, after: failure)
                }
            case .failure(let failure) where failure.code == .misunderstood:
                // A repetition does not help until the cell is upgraded.
                call.completion(
                    .failure(CallFailure(.unavailable, failure.message, mayHaveArrived: call.mayHaveArrived))
                )
            case .failure(let failure):
                // A route disappears for a moment during a move, and a new leader has none yet.
                let isExpected = call.attempts > 0 || routesExpectedUntil.map { clock.now < $0 } ?? false
                let code: CallFailure.Code = failure.code == .noRoute && !isExpected ? .noRoute : .unavailable
                retry(call, after: CallFailure(code, failure.message, mayHaveArrived: failure.mayHaveArrived))
            }
        }
    }

    private func retry(_ call: PendingCall, after failure: CallFailure) {
        var call = call
        call.mayHaveArrived = call.mayHaveArrived || failure.mayHaveArrived
        let delay = Duration.milliseconds(10 << min(call.attempts, 5))
        guard failure.code == .unavailable, call.isIdempotent || !call.mayHaveArrived,
            clock.now + delay * 2 < call.retryUntil
        else {
            let failure = CallFailure(failure.code, failure.message, mayHaveArrived: call.mayHaveArrived)
            return call.completion(.failure(failure))
        }
        call.attempts += 1
        _ = clock.schedule(after: delay, for: .node) { [self, call] in attempt(call) }
    }

    private func body(of reply: PeerReply, to call: PendingCall) -> Result<[UInt8], CallFailure> {
        var unsupported: CallFailure {
            let text = "The cell of account \(call.account) runs a release without \(call.method). Upgrade that cell."
            return CallFailure(.unsupported, text)
        }
        switch CallResponse(decoding: reply.body, limits: settings.limits) {
        case .success(let body)?: return .success(body)
        case .rejected(let reason)?: return .failure(CallFailure(.rejected, reason))
        case .unavailable(let reason)?: return .failure(CallFailure(.unavailable, reason))
        case .unsupported?: return .failure(unsupported)
        case nil: break
        }
        let refusal = try? VerdictFrame(decoding: reply.body, limits: settings.limits)
        let reason = refusal?.message ?? ""
        switch refusal?.status {
        case .malformed?, .unsupportedVersion?: return .failure(unsupported)
        case .notANode?, .tooLarge?: return .failure(CallFailure(.rejected, reason))
        case .notServing?: return .failure(CallFailure(.unavailable, "The node does not serve now: \(reason)"))
        case .answered?, nil:
            let text = "The response of status \(reply.status) cannot be read."
            return .failure(CallFailure(.unavailable, text, mayHaveArrived: true))
        }
    }
}
