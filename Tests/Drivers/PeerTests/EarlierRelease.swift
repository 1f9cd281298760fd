import PeerProtocol
import SansIO

/// Reads requests up to a version, as an earlier release does.
final class EarlierRelease: HTTPRequestHandler {
    let version: UInt8
    let node: any HTTPRequestHandler
    private(set) var unread = 0

    init(_ node: any HTTPRequestHandler, version: UInt8) {
        self.node = node
        self.version = version
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard request.target == PeerPath.move, request.body[2] > version else { return node.handle(request, reply) }
        // The check before a move is JSON. It is refused too, but only frames count.
        if request.body[0] != UInt8(ascii: "{") { unread += 1 }
        var answer = MoveAnswer(.refused, "version \(request.body[2]) of moves, not up to \(version)")
        answer.version = version
        reply.send(HTTPResponse(status: 200, body: answer.encoded))
    }
}
