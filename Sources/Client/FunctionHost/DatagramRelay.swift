import NIOCore
import NIOPosix

/// Relays the datagrams of a UDP socket to a server, and its responses back. Each client gets a socket of its own towards the server.
final class DatagramRelay: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    /// Passes the server's datagrams to one client.
    private final class Responses: ChannelInboundHandler, Sendable {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>

        private let client: SocketAddress
        private let listener: any Channel

        init(to client: SocketAddress, through listener: any Channel) {
            self.client = client
            self.listener = listener
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let response = AddressedEnvelope(remoteAddress: client, data: unwrapInboundIn(data).data)
            listener.writeAndFlush(response, promise: nil)
        }
    }

    /// A resolver's client has a new port for each query, so the least recently used socket is closed at this number.
    private static let maximumClients: Int = 256
    private let server: SocketAddress
    /// The most recently used is last.
    private var flows: [(client: SocketAddress, channel: EventLoopFuture<any Channel>)] = []

    private init(server: SocketAddress) { self.server = server }

    static func listen(on socket: Int32, for server: SocketAddress, on eventLoop: any EventLoop)
        -> EventLoopFuture<any Channel>
    {
        bootstrap(on: eventLoop).channelInitializer { channel in
            eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(DatagramRelay(server: server))
            }
        }
        .withBoundSocket(socket)
    }

    private static func bootstrap(on eventLoop: any EventLoop) -> DatagramBootstrap {
        DatagramBootstrap(group: eventLoop)
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 65_536))
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let datagram: InboundIn = unwrapInboundIn(data)
        let client: SocketAddress = datagram.remoteAddress
        let channel: EventLoopFuture<any Channel> =
            flows.lastIndex { $0.client == client }.map { flows.remove(at: $0).channel }
            ?? Self.bootstrap(on: context.eventLoop)
            .channelInitializer { [listener = context.channel] in
                $0.pipeline.addHandler(Responses(to: client, through: listener))
            }
            .connect(to: server)
        flows.append((client, channel))
        if flows.count > Self.maximumClients { flows.removeFirst().channel.whenSuccess { $0.close(promise: nil) } }
        channel.whenSuccess { [server] in
            $0.writeAndFlush(AddressedEnvelope(remoteAddress: server, data: datagram.data), promise: nil)
        }
    }
}
