import NIOCore
import NIOEmbedded
import NIOHTTP1
import SansIO
import Synchronization
import Testing

@testable import Transport

/// Keeps each request like a long poll. Those with the field `authorization` are of a proven account.
private final class PollHandler: HTTPSenderDirectory {
    var replies: [any HTTPReply] = []

    func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        fields.contains { $0.name == "authorization" } ? .known(account: 1) : .unknown
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) { replies.append(reply) }
}

/// The connections of one address.
private final class Listener {
    /// What the address may hold of headers without proof.
    static let share: Int = 128 << 10

    let handler = PollHandler()
    private let loop = EmbeddedEventLoop()
    private let counters = LoopCounters()
    private let shard: ServerShard
    private var channels: [EmbeddedChannel] = []

    init() {
        var configuration = HTTPServerConfiguration()
        configuration.maximumBodyBytes = 64 << 10
        configuration.maximumClientBufferedBytes = 2 * Self.share
        shard = ServerShard(
            eventLoop: loop,
            configuration: configuration,
            tls: nil,
            handler: handler,
            counters: counters
        )
    }

    var held: Int { shard.limits.budgets.withLock { $0.held } }
    var refusals: Int { Int(counters.snapshot[.sharedBufferedBytes]) }

    @discardableResult
    func connect(sending bytes: some Sequence<UInt8>) throws -> EmbeddedChannel {
        let channel = EmbeddedChannel(loop: loop)
        try channel.pipeline.syncOperations.addHandler(ServerConnection(shard: shard))
        channel.connect(to: try SocketAddress(unixDomainSocketPath: "/x"), promise: nil)
        channels.append(channel)
        send(bytes, on: channel)
        return channel
    }

    func send(_ bytes: some Sequence<UInt8>, on channel: EmbeddedChannel) {
        channel.pipeline.fireChannelRead(ByteBuffer(bytes: bytes))
        channel.pipeline.fireChannelReadComplete()
        loop.run()
    }

    func answerAll() {
        while let reply = handler.replies.popLast() {
            reply.send(HTTPResponse(status: 200))
            loop.run()
        }
    }

    func statuses(on channel: EmbeddedChannel) throws -> [String] {
        var text = ""
        while let part = try channel.readOutbound(as: ByteBuffer.self) { text += String(buffer: part) }
        return text.split(separator: "HTTP/1.1 ").map { String($0.prefix(3)) }
    }

    func close() {
        for channel in channels { channel.close(promise: nil) }
        loop.run()
        handler.replies = []
    }
}

/// Headers count in the budgets of their senders, as bodies do.
@Suite struct HeaderBudgetTests {
    private static let poll = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n"
    private static let unfinished = "GET / HTTP/1.1\r\nHost: h\r\nX: " + String(repeating: "a", count: 30_000)

    private let listener = Listener()

    /// The decoder keeps the spaces behind a method or a target, and everything behind an upgrade.
    @Test(arguments: [
        ("GET /", "431"), ("GET / HTTP/1.1\r\nHost: h\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n", "200"),
    ])
    func nothingIsKeptBehindTheLastRequest(start: String, status: String) throws {
        defer { listener.close() }
        let channel = try listener.connect(sending: (Self.poll + start).utf8)
        for _ in 0..<15 { listener.send(repeatElement(0x20, count: 64 << 10), on: channel) }
        #expect(throws: ChannelPipelineError.notFound) {
            try channel.pipeline.syncOperations.handler(type: ByteToMessageHandler<HTTPRequestDecoder>.self)
        }
        listener.answerAll()
        #expect(try listener.statuses(on: channel) == ["200", status] && listener.held == 0)
    }

    @Test(arguments: ["", "\r\n\r\n"]) func headersBehindLongPollsShareABudget(ending: String) throws {
        let channels = try (0..<6).map { _ in
            try listener.connect(sending: (Self.poll + Self.unfinished + ending).utf8)
        }
        #expect(listener.refusals == 2 && (4 * 30_000...Listener.share).contains(listener.held))
        // An ordinary header needs no budget, and an account has its own.
        try listener.connect(sending: Self.poll.utf8)
        try listener.connect(sending: (Self.unfinished + "\r\nAuthorization: 1\r\n\r\n").utf8)
        #expect(listener.refusals == 2 && listener.handler.replies.count == 8)
        listener.answerAll()
        #expect(try listener.statuses(on: channels[5]) == ["200", "503"])
        listener.close()
        #expect(listener.held == 0)
    }

    @Test func shortPipelinedRequestsCountToo() throws {
        defer { listener.close() }
        let channel = try listener.connect(sending: String(repeating: Self.poll, count: 50).utf8)
        #expect(listener.held > 49 * Self.poll.utf8.count)
        listener.answerAll()
        #expect(try listener.statuses(on: channel) == Array(repeating: "200", count: 50) && listener.held == 0)
    }

    /// A field of 3,000 bytes that enters the table of HPACK, and one byte for each repetition.
    private static let entry: [UInt8] = [0x40, 1, 0x78, 0x7F, 0xB9, 0x16] + [UInt8](repeating: 0x61, count: 3_000)
    private static let repetitions = [UInt8](repeating: 0xBE, count: 9)

    @Test(arguments: [false, true]) func compressedHeadersCountWithTheirFullSize(endsStreams: Bool) throws {
        var bytes = TestFrame.preface + Make.headers(1, Make.postBlock + Self.entry)
        for stream in stride(from: UInt32(3), to: 203, by: 2) {
            bytes += Make.headers(stream, Make.postBlock + Self.repetitions, end: endsStreams)
        }
        try listener.connect(sending: bytes)
        #expect(listener.refusals == 96 && (4 * 27_000...Listener.share).contains(listener.held))
        #expect(listener.handler.replies.count == (endsStreams ? 5 : 1))
        listener.answerAll()
        #expect((listener.held == 0) == endsStreams)
        listener.close()
        #expect(listener.held == 0)
    }

    @Test func anUnfinishedCompressedHeaderCounts() throws {
        let start = TestFrame.preface + Make.openHeaders(1, Make.postBlock + Self.entry + Self.repetitions)
        let channels = try (0..<6).map { _ in try listener.connect(sending: start) }
        #expect(listener.refusals == 2 && (4 * 30_000...Listener.share).contains(listener.held))
        for channel in channels { listener.send(Make.continuation(1, []), on: channel) }
        #expect(listener.handler.replies.count == 4)
        // The connection of a refused stream goes on.
        listener.send(Make.headers(3), on: channels[5])
        #expect(listener.handler.replies.count == 5)
        listener.close()
        #expect(listener.held == 0)
    }
}
