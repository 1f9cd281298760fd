import NIOCore
import NIOEmbedded
import SansIO
import Testing

@testable import Transport

/// Notes the lengths of bodies.
private final class LengthHandler: HTTPRequestHandler {
    var lengths: [Int] = []

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        lengths.append(request.body.count)
        reply.send(HTTPResponse(status: 200))
    }
}

/// A body costs its length, however many parts it comes in.
@Suite struct BodyCostTests {
    /// Counts how often the body's bytes are somewhere else after a part: only when the body has outgrown its memory.
    @Test(arguments: ["Transfer-Encoding: chunked", "Content-Length: 50000"])
    func aBodyGrowsInPlace(framing: String) throws {
        let handler = LengthHandler()
        var configuration = HTTPServerConfiguration()
        configuration.maximumSmallChunks = 100_000
        configuration.maximumChunkOverheadBytes = 1 << 20
        let channel = EmbeddedChannel()
        let shard = ServerShard(
            eventLoop: channel.embeddedEventLoop,
            configuration: configuration,
            tls: nil,
            handler: handler,
            counters: LoopCounters()
        )
        let connection = ServerConnection(shard: shard)
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.pipeline.fireChannelActive()
        channel.pipeline.fireChannelRead(ByteBuffer(string: "POST / HTTP/1.1\r\nHost: h\r\n\(framing)\r\n\r\n"))
        let isChunked = framing.hasSuffix("chunked")
        let part = ByteBuffer(string: isChunked ? "1\r\nx\r\n" : "x")
        var moves = 0
        var place: UnsafeRawPointer?
        for _ in 0..<49_999 {
            channel.pipeline.fireChannelRead(part)
            let present = connection.http1?.partial?.body.withUnsafeBytes { $0.baseAddress }
            if present != place { moves += 1 }
            place = present
        }
        #expect(moves > 0 && moves < 24)
        channel.pipeline.fireChannelRead(part)
        if isChunked { channel.pipeline.fireChannelRead(ByteBuffer(string: "0\r\n\r\n")) }
        channel.pipeline.fireChannelReadComplete()
        #expect(handler.lengths == [50_000])
        _ = try? channel.finish(acceptAlreadyClosed: true)
    }
}
