import NIOCore
import NIOEmbedded
import SansIO
import Testing

@testable import Transport

@Suite struct ProxyHandshakeTests {
    @Test(
        arguments: [
            ("HTTP/1.0 200 Connection established\r\n\r\n", "open"),
            ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 OK\r\nContent-Length: 9\r\n\r\n", "open"),
            ("HTTP/1.1 407 No\r\nContent-Length: 900\r\n\r\n<html>", "status 407; it needs a valid user and password"),
            ("HTTP/1.1 302 Found\r\n\r\n", "status 302"), ("SSH-2.0\r\n", "not valid HTTP"),
            ("HTTP/1.1 200 OK\r\n", "closed the connection"),
        ],
        [1, 1_000]
    )
    func aResponseHasOneOutcomeHoweverItIsSplit(example: (response: String, outcome: String), step: Int) throws {
        let channel = EmbeddedChannel()
        var outcomes: [String] = []
        let handshake = ProxyHandshake(to: NodeEndpoint(host: "::1", port: 443), authorization: "Basic YTpi") {
            outcomes.append($0 ?? "open")
        }
        try channel.pipeline.syncOperations.addHandler(handshake)
        let request = "CONNECT [::1]:443 HTTP/1.1\r\nHost: [::1]:443\r\nProxy-Authorization: Basic YTpi\r\n\r\n"
        #expect(try channel.readOutbound(as: ByteBuffer.self) == ByteBuffer(string: request))
        var rest = ByteBuffer(string: example.response)
        while rest.readableBytes > 0, let piece = rest.readSlice(length: min(step, rest.readableBytes)) {
            channel.pipeline.fireChannelRead(piece)
        }
        _ = try channel.finish(acceptAlreadyClosed: true)
        #expect(outcomes.count == 1 && outcomes[0].hasSuffix(example.outcome), "\(outcomes)")
    }
}
