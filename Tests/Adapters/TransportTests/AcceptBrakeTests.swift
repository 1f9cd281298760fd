import NIOCore
import NIOEmbedded
import Testing

@testable import Transport

/// A listener whose serving loops do not get to its sockets.
@Suite struct AcceptBrakeTests {
    private final class Reads: ChannelOutboundHandler {
        typealias OutboundIn = Never
        var count = 0

        func read(context: ChannelHandlerContext) { count += 1 }
    }

    private let gate = ConnectionGate(limit: 100)
    private let reads = Reads()
    private let loop = EmbeddedEventLoop()

    private func accept(_ count: Int, at listener: EmbeddedChannel) throws -> [EmbeddedChannel] {
        try (0..<count).map { _ in
            let socket = EmbeddedChannel(loop: loop)
            try listener.writeInbound(socket as any Channel)
            return socket
        }
    }

    @Test func acceptingWaitsUntilTheSurplusIsClosed() throws {
        let listener = EmbeddedChannel(handlers: [reads, AcceptBrake(gate: gate)], loop: loop)
        let sockets = try accept(100 + gate.acceptsPerRound, at: listener)
        listener.read()
        #expect(reads.count == 1)

        let surplus = try accept(1, at: listener)
        listener.read()
        listener.read()
        loop.advanceTime(by: .seconds(1))
        #expect(reads.count == 1)

        for socket in surplus { try socket.close().wait() }
        loop.advanceTime(by: .seconds(1))
        #expect(reads.count == 2)
        for socket in sockets { try socket.close().wait() }
        loop.run()
    }

    @Test func aClosedListenerStopsWaiting() throws {
        let listener = EmbeddedChannel(handlers: [reads, AcceptBrake(gate: gate)], loop: loop)
        let sockets = try accept(200, at: listener)
        listener.read()
        try listener.close().wait()
        for socket in sockets { try socket.close().wait() }
        loop.advanceTime(by: .seconds(1))
        #expect(reads.count == 0)
    }
}
