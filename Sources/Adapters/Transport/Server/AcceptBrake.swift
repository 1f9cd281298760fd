import NIOCore

/// Stops a listener from accepting faster than the serving loops close its surplus connections.
///
/// Each accepted socket takes a descriptor before a loop admits or refuses it. A process without a free descriptor cannot open the
/// files of its store, and libdispatch may end it.
final class AcceptBrake: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    static let pause: TimeAmount = .milliseconds(1)

    private let gate: ConnectionGate
    private var retry: Scheduled<Void>?

    init(gate: ConnectionGate) { self.gate = gate }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        gate.addSocket()
        unwrapInboundIn(data).closeFuture.whenComplete { [gate] _ in gate.removeSocket() }
        context.fireChannelRead(data)
    }

    func read(context: ChannelHandlerContext) {
        guard retry == nil else { return }
        guard gate.hasSurplus else { return context.read() }
        retry = context.eventLoop.assumeIsolated().scheduleTask(in: Self.pause) {
            self.retry = nil
            self.read(context: context)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { retry.take()?.cancel() }
}
