import SansIO

/// A client's connection to a gateway, as the hosting cell sees it during one request.
package final class GatewayClient: HTTPConnection {
    package var claim: AnyObject?
    fileprivate var endsSoon: Bool = false

    package func endSoon() { endsSoon = true }
}

/// The reply to a request that a gateway has relayed.
final class HostedReply: HTTPReply {
    typealias Renderer = @Sendable () -> GatewayResponse

    /// Takes the responses of up to a fragment that are not rendered yet; nil if the channel has no I/O loop.
    var respondLater: ((_ estimatedBytes: Int, @escaping Renderer) -> Void)?
    private let client: GatewayClient = GatewayClient()
    private let respond: (GatewayResponse) -> Void
    private var state: ReplyState = ReplyState()
    private var endAction: (() -> Void)?
    private var shouldEndWait: Bool = false

    init(respond: @escaping (GatewayResponse) -> Void) { self.respond = respond }

    var carrier: (any HTTPConnection)? { client }

    var onCancel: (() -> Void)? {
        get { state.onCancel }
        set { state.setOnCancel(newValue)?() }
    }

    var onClientEnd: (() -> Void)? {
        get { endAction }
        set {
            guard !state.isAnswered, !state.isCancelled else { return }
            endAction = newValue
            if shouldEndWait { endWait() }
        }
    }

    func send(_ response: HTTPResponse) {
        guard let isKnown = finish() else { return }
        respond(GatewayResponse(response: response, isKnownClient: isKnown, endsConnection: client.endsSoon))
    }

    func send(deferred response: DeferredResponse) {
        guard let respondLater, response.estimatedBytes <= Multiplexer<Never>.fragmentBytes else {
            return send(response.render())
        }
        guard let isKnown = finish() else { return }
        respondLater(response.estimatedBytes) { [ends = client.endsSoon] in
            GatewayResponse(response: response.render(), isKnownClient: isKnown, endsConnection: ends)
        }
    }

    /// Returns whether the client is known; nil if no response is due.
    private func finish() -> Bool? {
        guard state.answer(), !state.isCancelled else { return nil }
        defer { (endAction, client.claim) = (nil, nil) }
        return client.claim != nil
    }

    func cancel() {
        (endAction, client.claim) = (nil, nil)
        state.cancel()?()
    }

    func endWait() {
        let action = endAction
        (endAction, shouldEndWait) = (nil, true)
        action?()
    }
}
