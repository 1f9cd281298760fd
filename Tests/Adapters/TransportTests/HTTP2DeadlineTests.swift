import NIOCore
import NIOEmbedded
import SansIO
import Testing

@testable import Transport

/// How long an HTTP/2 client may be idle or leave its answers unread, with the default limits. The tests say when the server checks.
@Suite struct HTTP2DeadlineTests {
    /// A connection whose client opens the window of a stream only when the test says so.
    private struct Link {
        let channel = EmbeddedChannel()
        let connection: ServerConnection
        private let start = NIODeadline.now().uptimeNanoseconds

        init() throws {
            let answer = HTTPResponse(status: 200, body: [UInt8](repeating: 1, count: 10_000))
            let shard = ServerShard(
                eventLoop: channel.eventLoop,
                configuration: HTTPServerConfiguration(),
                tls: nil,
                handler: TestHandler { _, reply in reply.send(answer) },
                counters: LoopCounters()
            )
            connection = ServerConnection(shard: shard)
            try channel.pipeline.syncOperations.addHandler(connection)
            channel.connect(to: try SocketAddress(unixDomainSocketPath: "/x"), promise: nil)
            try send(Make.magic + Make.settings((4, 0)))
        }

        func send(_ bytes: [UInt8]) throws {
            try channel.writeInbound(ByteBuffer(bytes: bytes))
            channel.embeddedEventLoop.run()
        }

        func check(atSecond second: UInt64) {
            connection.checkDeadlines(start + second * 1_000_000_000)
            channel.embeddedEventLoop.run()
        }

        /// The streams that the server has reset since the last call.
        func resetStreams() throws -> [UInt32] {
            var bytes: ArraySlice<UInt8> = []
            while let buffer = try channel.readOutbound(as: ByteBuffer.self) { bytes += buffer.readableBytesView }
            var streams: [UInt32] = []
            while let (frame, count) = ReceivedFrame.parse(bytes) {
                if frame.type == FrameType.reset { streams.append(frame.stream) }
                bytes = bytes.dropFirst(count)
            }
            return streams
        }

        func finish() { _ = try? channel.finish(acceptAlreadyClosed: true) }
    }

    @Test func aRequestThatIsAnsweredAtOnceEndsTheIdleTime() throws {
        let link = try Link()
        defer { link.finish() }
        let before = NIODeadline.now().uptimeNanoseconds
        try link.send(Make.headers(1) + Make.windowUpdate(1, 10_000))
        #expect(try #require(link.connection.idleSince) >= before)
    }

    @Test(arguments: [Make.windowUpdate(1, 10_000), TestFrame.reset(1)])
    func theIdleTimeBeginsWhenTheLastStreamEnds(ending: [UInt8]) throws {
        let link = try Link()
        defer { link.finish() }
        try link.send(Make.headers(1))
        #expect(link.connection.idleSince == nil)
        let before = NIODeadline.now().uptimeNanoseconds
        try link.send(ending)
        let since = try #require(link.connection.idleSince)
        #expect(since >= before)
        try link.send(Make.ping(1))
        #expect(link.connection.idleSince == since)
    }

    @Test func theTimeBeforeAnAnswerDoesNotCount() throws {
        let link = try Link()
        defer { link.finish() }
        link.check(atSecond: 69)
        try link.send(Make.headers(1))
        link.check(atSecond: 70)
        link.check(atSecond: 100)
        #expect(try link.resetStreams() == [])
        link.check(atSecond: 101)
        #expect(try link.resetStreams() == [1])
        #expect(link.channel.isActive)
    }

    @Test func theWaitOfAnEarlierAnswerDoesNotCount() throws {
        let link = try Link()
        defer { link.finish() }
        try link.send(Make.headers(1))
        link.check(atSecond: 1)
        try link.send(TestFrame.reset(1))
        link.check(atSecond: 69)
        try link.send(Make.headers(3))
        link.check(atSecond: 70)
        #expect(link.channel.isActive)
    }

    /// For example after the machine was paused.
    @Test func aLateCheckResetsTheStreamOnly() throws {
        let link = try Link()
        defer { link.finish() }
        try link.send(Make.headers(1))
        link.check(atSecond: 1)
        link.check(atSecond: 500)
        #expect(try link.resetStreams() == [1])
        #expect(link.channel.isActive)
    }

    @Test(arguments: [(UInt32(1), false), (200, true)])
    func aClientMustReadEnoughInTwiceTheTimeout(bytesInTenSeconds: UInt32, stays: Bool) throws {
        let link = try Link()
        defer { link.finish() }
        try link.send(Make.headers(1))
        for second in stride(from: UInt64(0), through: 60, by: 10) {
            try link.send(Make.windowUpdate(1, bytesInTenSeconds))
            link.check(atSecond: second)
        }
        #expect(try link.resetStreams() == [])
        #expect(link.channel.isActive)
        link.check(atSecond: 61)
        #expect(link.channel.isActive == stays)
    }
}
