import NIOCore
import NIOPosix

/// One of the two TCP connections of a relay. It writes what it reads to the other, and reads only while that has capacity.
final class StreamRelay: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private var partner: StreamRelay?
    private var context: ChannelHandlerContext?
    private var wantsRead: Bool = false

    /// Accepts connections at a listening socket, and relays each to the service.
    static func listen(on socket: Int32, for service: LoopbackService, on eventLoop: any EventLoop)
        -> EventLoopFuture<any Channel>
    {
        ServerBootstrap(group: eventLoop)
            .serverChannelInitializer { channel in
                eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler()) }
            }
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { client in
                dial(service.addresses[...], from: service.source, on: eventLoop).flatMapThrowing { server in
                    try join(client, server)
                }
            }
            .withBoundSocket(socket)
    }

    private static func dial(_ addresses: ArraySlice<SocketAddress>, from source: String?, on eventLoop: any EventLoop)
        -> EventLoopFuture<any Channel>
    {
        let address: SocketAddress = addresses[addresses.startIndex]
        return ClientBootstrap(group: eventLoop)
            .channelOption(.allowRemoteHalfClosure, value: true)
            .channelInitializer { channel in
                guard let source, address.protocol == .inet else { return eventLoop.makeSucceededVoidFuture() }
                return eventLoop.makeCompletedFuture { try SocketAddress(ipAddress: source, port: 0) }
                    .flatMap { channel.bind(to: $0) }
            }
            .connect(to: address)
            .flatMapError { error in
                guard addresses.count > 1 else { return eventLoop.makeFailedFuture(error) }
                return dial(addresses.dropFirst(), from: source, on: eventLoop)
            }
    }

    private static func join(_ client: any Channel, _ server: any Channel) throws {
        let near = StreamRelay()
        let far = StreamRelay()
        client.closeFuture.assumeIsolated().whenComplete { _ in far.finish(.all) }
        server.closeFuture.assumeIsolated().whenComplete { _ in near.finish(.all) }
        try server.pipeline.syncOperations.addHandler(far)
        try client.pipeline.syncOperations.addHandler(near)
        near.partner = far
        far.partner = near
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        partner = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { partner?.context?.write(data, promise: nil) }

    func channelReadComplete(context: ChannelHandlerContext) { partner?.context?.flush() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { partner?.finish(.output) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func read(context: ChannelHandlerContext) {
        wantsRead = partner?.context?.channel.isWritable == false
        if !wantsRead { context.read() }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard let partner, partner.wantsRead, let other = partner.context else { return }
        partner.read(context: other)
    }

    /// Closes the connection when it has sent what the other one has read.
    private func finish(_ mode: CloseMode) {
        guard let channel: any Channel = context?.channel else { return }
        channel.writeAndFlush(ByteBuffer()).whenComplete { _ in channel.close(mode: mode, promise: nil) }
    }
}
