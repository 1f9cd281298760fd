import SansIO

/// A client's connection to a gateway, as the hosting cell sees it during one request.
package final class GatewayClient: HTTPConnection {
    package var claim: AnyObject?
    fileprivate var endsSoon: Bool = false

    package func endSoon() { endsSoon = true }
}

/// The reply to a request that a gateway has relayed.
final class HostedReply: HTTPReply {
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
        guard state.answer(), !state.isCancelled else { return }
        let isKnown = client.claim != nil
        (endAction, client.claim) = (nil, nil)
        respond(GatewayResponse(response: response, isKnownClient: isKnown, endsConnection: client.endsSoon))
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
