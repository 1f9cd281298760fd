import NIOCore

/// Stops attempts to connect to addresses that the client's settings forbid. It sees every address that a name resolves to, and
/// no packet is sent to a forbidden one.
final class AddressFilter: ChannelOutboundHandler, RemovableChannelHandler {
    typealias OutboundIn = NIOAny

    /// The address is not allowed.
    struct Refusal: Error {
        let address: String
    }

    private let isAllowed: @Sendable (String) -> Bool

    init(_ isAllowed: @escaping @Sendable (String) -> Bool) {
        self.isAllowed = isAllowed
    }

    func connect(context: ChannelHandlerContext, to address: SocketAddress, promise: EventLoopPromise<Void>?) {
        let text = Self.text(address)
        guard isAllowed(text) else {
            promise?.fail(Refusal(address: text))
            context.close(promise: nil)
            return
        }
        context.connect(to: address, promise: promise)
        context.pipeline.syncOperations.removeHandler(self, promise: nil)
    }

    /// The IP address without port and zone. An IPv4 address that is written as an IPv6 address, e.g. `::ffff:192.0.2.7`, leads
    /// to the same host as the IPv4 address, so it becomes one.
    static func text(_ address: SocketAddress) -> String {
        let text = (address.ipAddress ?? "").prefix { $0 != "%" }
        let mapped = "::ffff:"
        return String(text.hasPrefix(mapped) && text.contains(".") ? text.dropFirst(mapped.count) : text)
    }
}
