import NIOCore
import NIOPosix
import Synchronization

/// Carries bytes between clients and a server until a test cuts the wire.
final class TestRelay: Sendable {
    private final class Wires: Sendable {
        let channels = Mutex<[any Channel]>([])
        /// The channels to the server that are not read yet, although their clients have begun the handshake.
        let held = Mutex<[any Channel]>([])
    }

    private let listener: any Channel
    private let wires: Wires

    private init(_ listener: any Channel, _ wires: Wires) {
        self.listener = listener
        self.wires = wires
    }

    /// With `holdsHandshakes`, a client hears nothing from the server until ``finishHandshake(after:)``.
    static func start(to port: Int, holdsHandshakes: Bool = false) async throws -> TestRelay {
        let wires = Wires()
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            // Nothing is read before this has finished; and the server does not speak first.
            .childChannelInitializer { near in
                wires.channels.withLock { $0.append(near) }
                return ClientBootstrap(group: near.eventLoop)
                    .channelOption(.autoRead, value: !holdsHandshakes)
                    .connect(host: "127.0.0.1", port: port)
                    .flatMapThrowing { far in
                        wires.channels.withLock { $0.append(far) }
                        let outward = RelayHandler(to: far)
                        if holdsHandshakes { outward.onFirstRead = { wires.held.withLock { $0.append(far) } } }
                        try near.pipeline.syncOperations.addHandler(outward)
                        try far.pipeline.syncOperations.addHandler(RelayHandler(to: near))
                    }
            }
            .bind(host: "127.0.0.1", port: 0)
            .get()
        return TestRelay(listener, wires)
    }

    var port: Int { listener.localAddress?.port ?? 0 }

    /// Waits until a client has begun a handshake, runs `body`, and lets the handshake go on.
    func finishHandshake(after body: () throws -> Void = {}) async throws {
        try await Eventually.holds { wires.held.withLock { !$0.isEmpty } }
        try body()
        try await wires.held.withLock { $0.removeFirst() }.setOption(.autoRead, value: true).get()
    }

    /// Closes everything that is open; new connections go on being carried.
    func cut() async throws {
        let channels = wires.channels.withLock { channels in
            defer { channels = [] }
            return channels
        }
        for channel in channels { try? await channel.close().get() }
    }

    func stop() async throws {
        try await cut()
        try? await listener.close().get()
    }
}

private final class RelayHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    var onFirstRead: (() -> Void)?
    private let other: any Channel

    init(to other: any Channel) {
        self.other = other
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        onFirstRead?()
        onFirstRead = nil
        other.writeAndFlush(unwrapInboundIn(data), promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        other.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
