import NIOCore
import SansIO

/// Asks a proxy for a tunnel (RFC 9110 §9.3.6). Removes itself from the channel on success, and closes the channel on failure.
final class ProxyHandshake: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let request: String
    private var completion: ((_ problem: String?) -> Void)?
    /// Like a response to HEAD, a successful one has no body, whatever its header says. The body of a refusal is not needed.
    private var reader: AnswerReader = AnswerReader(
        isHead: true,
        limits: AnswerReader.Limits(headerBytes: 16 << 10, fields: 100, bodyBytes: 0)
    )

    /// The completion runs once, with nil when the tunnel is open.
    init(to server: NodeEndpoint, authorization: String?, completion: @escaping (_ problem: String?) -> Void) {
        let authority = ConnectionPool.authority(of: server)
        let credentials = authorization.map { "Proxy-Authorization: \($0)\r\n" } ?? ""
        request = "CONNECT \(authority) HTTP/1.1\r\nHost: \(authority)\r\n\(credentials)\r\n"
        self.completion = completion
    }

    func handlerAdded(context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: request)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        guard let count = bytes.withUnsafeReadableBytes({ try? reader.take($0) }) else {
            return fail("the response of the proxy is not valid HTTP", context)
        }
        guard reader.isComplete else { return }
        let status = reader.response.status
        guard status / 100 == 2 else {
            let hint = status == 407 || status == 401 ? "; it needs a valid user and password" : ""
            return fail("the proxy responded to CONNECT with status \(status)\(hint)", context)
        }
        // In TLS and in HTTP, the client speaks first.
        guard count == bytes.readableBytes else { return fail("the proxy sent data before the request", context) }
        let completion = completion.take()
        context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        completion?(nil)
    }

    func channelInactive(context: ChannelHandlerContext) { fail("the proxy closed the connection", context) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        fail("the connection to the proxy failed: \(ConnectFailure.words(error))", context)
    }

    private func fail(_ problem: String, _ context: ChannelHandlerContext) {
        guard let completion = completion.take() else { return }
        context.close(promise: nil)
        completion(problem)
    }
}
