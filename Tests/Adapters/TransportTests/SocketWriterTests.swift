import Glibc
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import Transport

@Suite(.timeLimit(.minutes(10))) struct SocketWriterTests {
    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
    }

    /// A writer on one socket of a pair, and the other socket, which the test reads.
    private struct Pair {
        let channel: any Channel
        let writer: NIOLoopBound<SocketWriter>
        /// The descriptors of the writer's socket and of the other one.
        let sockets: [CInt]

        init() async throws {
            var sockets: [CInt] = [0, 0]
            try #require(socketpair(AF_UNIX, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &sockets) == 0)
            self.sockets = sockets
            let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            let channel = try await bootstrap.withConnectedSocket(sockets[0]).get()
            self.channel = channel
            writer = try await channel.eventLoop.submit {
                NIOLoopBound(try SocketWriterTests.writer(on: channel), eventLoop: channel.eventLoop)
            }.get()
        }

        func run<Value: Sendable>(_ body: @escaping @Sendable (SocketWriter) -> Value) async throws -> Value {
            try await channel.eventLoop.submit { [writer] in body(writer.value) }.get()
        }

        /// What has come so far.
        func read() -> [UInt8] {
            var bytes = [UInt8](repeating: 0, count: 1 << 20)
            let count = recv(sockets[1], &bytes, bytes.count, CInt(MSG_DONTWAIT))
            return Array(bytes.prefix(max(0, count)))
        }
    }

    private static func writer(on channel: any Channel) throws -> SocketWriter {
        let handler = Handler()
        try channel.pipeline.syncOperations.addHandler(handler)
        return SocketWriter(try channel.pipeline.syncOperations.context(handler: handler))
    }

    @Test func aShortWriteThatWaitsKeepsNoLargeBuffer() async throws {
        let pair = try await Pair()
        defer { close(pair.sockets[1]) }
        let added = try await pair.run { writer in
            writer.write(ByteBuffer(repeating: 0, count: 4 << 20))
            let before = writer.queuedBytes
            var buffer = ByteBufferAllocator().buffer(capacity: 128 << 10)
            buffer.writeRepeatingByte(1, count: 100)
            writer.write(buffer)
            return writer.queuedBytes - before
        }
        #expect((100...256).contains(added))
        try await pair.channel.close()
    }

    /// The socket has room again before the channel knows it. Later output must not pass what the channel still has.
    @Test func outputKeepsItsOrderWhenTheSocketTakesAPart() async throws {
        let pair = try await Pair()
        defer { close(pair.sockets[1]) }
        let long = Array(repeatElement(Array(0..<UInt8(251)), count: 16_000).joined())
        let (queued, first) = try await pair.run { writer in
            writer.write(ByteBuffer(bytes: long))
            let first = pair.read()
            writer.write(ByteBuffer(bytes: [255]))
            return (writer.queuedWrites, first)
        }
        #expect(queued == 2 && !first.isEmpty)
        var received = first
        try await Eventually.holds {
            received += pair.read()
            return received.count > long.count
        }
        let isInOrder = received == long + [255]
        #expect(isInOrder)
        try await Eventually.holds { try await pair.run { $0.queuedWrites == 0 } }
        try await pair.channel.close()
    }

    @Test func shortOutputGoesPastTheChannel() async throws {
        let pair = try await Pair()
        defer { close(pair.sockets[1]) }
        try await pair.run { [channel = pair.channel] writer in
            // Without a flush, the channel keeps this, and would send it before anything else that it gets.
            channel.write(ByteBuffer(bytes: [1]), promise: nil)
            writer.write(ByteBuffer(bytes: [2]))
        }
        #expect(pair.read() == [2])
        try await pair.channel.close()
    }

    @Test func theChannelEndsWhenTheOtherSideHasGone() async throws {
        let pair = try await Pair()
        let isActive = try await pair.run { [channel = pair.channel] writer in
            shutdown(pair.sockets[1], CInt(SHUT_RDWR))
            writer.write(ByteBuffer(bytes: [1]))
            return channel.isActive
        }
        close(pair.sockets[1])
        #expect(!isActive)
    }

    /// The system gives the number of a closed socket to the next one.
    @Test func aClosedChannelWritesToNoOtherSocket() async throws {
        let (pair, other) = (try await Pair(), try await Pair())
        try await pair.run { [channel = pair.channel] writer in
            channel.close(promise: nil)
            // The lowest free number from that one on; another test may have taken the number itself.
            let copy = fcntl(other.sockets[0], F_DUPFD_CLOEXEC, pair.sockets[0])
            writer.write(ByteBuffer(bytes: [1]))
            close(copy)
        }
        #expect(other.read().isEmpty)
        try await other.channel.close()
        for one in [pair, other] { close(one.sockets[1]) }
    }

    @Test func aChannelWithoutASocketGetsEverything() throws {
        let channel = EmbeddedChannel()
        try Self.writer(on: channel).write(ByteBuffer(bytes: [1, 2]))
        #expect(try channel.readOutbound(as: ByteBuffer.self) == ByteBuffer(bytes: [1, 2]))
    }
}
