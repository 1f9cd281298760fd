import NIOCore
import NIOPosix

/// A listener that takes connections and never says anything.
struct SilentListener {
    /// Completes when the first bytes came, on a listener that reads.
    let received: EventLoopFuture<Void>

    private let channel: any Channel
    private let promise: EventLoopPromise<Void>

    /// With `reads`, the listener takes the bytes that clients send.
    static func start(reads: Bool = false) async throws -> SilentListener {
        let group = MultiThreadedEventLoopGroup.singleton
        let promise = group.next().makePromise(of: Void.self)
        let bound = ServerBootstrap(group: group)
            .childChannelOption(.autoRead, value: reads)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(FirstBytes(promise))
                }
            }
            .bind(host: "127.0.0.1", port: 0)
        bound.cascadeFailure(to: promise)
        return SilentListener(received: promise.futureResult, channel: try await bound.get(), promise: promise)
    }

    var port: Int { channel.localAddress?.port ?? 0 }

    func stop() async {
        promise.fail(ChannelError.eof)
        try? await channel.close().get()
    }

    private final class FirstBytes: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let promise: EventLoopPromise<Void>

        init(_ promise: EventLoopPromise<Void>) {
            self.promise = promise
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) { promise.succeed() }
    }
}
