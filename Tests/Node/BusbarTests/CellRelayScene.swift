import EventModel
import MemoryPorts
import SansIO

@testable import CellMember

/// A standby and two members that may be active, in virtual time.
final class CellRelayScene {
    let shard = VirtualShard()
    let links: CellLinks
    /// The relay and the front of the standby.
    let relay: CellRelay
    let front: CellFront
    let first: ActiveMember
    let second: ActiveMember

    init(limits: CellRelay.Limits = CellRelay.Limits()) {
        links = CellLinks(shard)
        relay = CellRelay(links: links, clock: shard, limits: limits, seed: 1)
        front = CellFront(.api, relay: relay)
        first = ActiveMember("first", links, shard)
        second = ActiveMember("second", links, shard)
    }

    /// Sends a call of a client to the standby.
    func call(_ text: String, target: String = "AWSEvents.PutEvents", size: Int = 0) -> ClientReply {
        let fields = [HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=K/1"), HTTPField("x-amz-target", target)]
        return send(fields, body: Array(text.utf8) + [UInt8](repeating: 0x20, count: size))
    }

    func send(_ fields: [HTTPField], target: String = "/", body: [UInt8] = []) -> ClientReply {
        let reply = ClientReply()
        front.handle(Self.request(fields, target: target, body: body), reply)
        return reply
    }

    static func request(_ fields: [HTTPField] = [], target: String = "/", body: [UInt8] = []) -> HTTPRequest {
        let connection = HTTPConnectionInfo(remoteAddress: "192.0.2.7", isSecure: true, majorVersion: 1)
        return HTTPRequest(method: "POST", target: target, headers: fields, body: body, connection: connection)
    }
}

/// A member that answers what others pass on.
final class ActiveMember {
    let address: PeerAddress
    let requests = RelayedRequests()
    let handler = RecordingHandler()
    let front: CellFront

    init(_ name: String, _ links: CellLinks, _ shard: VirtualShard) {
        address = PeerAddress(endpoint: NodeEndpoint(host: name, port: 1), uri: name)
        front = CellFront(.api, relay: CellRelay(links: links, clock: shard, seed: 2))
        links.members[name] = requests
    }

    func begin() {
        front.own = handler
        requests.handlers = { [front] in $0 == .api ? front : nil }
    }

    func end() {
        requests.handlers = nil
        front.own = nil
    }
}

/// Answers with the text of the request, or keeps the reply.
final class RecordingHandler: HTTPRequestHandler {
    private(set) var requests: [HTTPRequest] = []
    /// Replies to requests whose text begins with `wait`.
    private(set) var waiting: [any HTTPReply] = []
    private(set) var cancelled = 0

    var onRequest: ((any HTTPReply) -> Void)?

    var texts: [String] { requests.map { String(decoding: $0.body, as: UTF8.self) } }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        requests.append(request)
        onRequest?(reply)
        guard request.body.starts(with: "wait".utf8) else {
            return reply.send(HTTPResponse(status: 200, body: request.body))
        }
        reply.onCancel = { [weak self] in self?.cancelled += 1 }
        if request.body.starts(with: "wait for a message".utf8) {
            reply.onClientEnd = { [weak reply] in reply?.send(HTTPResponse(status: 200, body: Array("none".utf8))) }
        }
        waiting.append(reply)
    }

    func forget() { waiting = [] }
}

/// Links that bring requests to the members, unless a script says otherwise.
final class CellLinks: PeerLinkPort {
    var members: [String: RelayedRequests] = [:]
    /// Errors of the next exchanges.
    var errors: [PeerLinkError] = []
    /// Answers of the next exchanges, which reach no member.
    var answers: [PeerReply] = []
    private(set) var exchanges = 0
    private(set) var replies: [ClientReply] = []
    private let shard: VirtualShard

    init(_ shard: VirtualShard) { self.shard = shard }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        exchanges += 1
        if !errors.isEmpty {
            let error = errors.removeFirst()
            return shard.post { completion(.failure(error)) }
        }
        if !answers.isEmpty {
            let answer = answers.removeFirst()
            return shard.post { completion(.success(answer)) }
        }
        let reply = ClientReply()
        replies.append(reply)
        reply.onResponse = { [shard] response in
            let identity = CertificateIdentity(uris: [], dnsNames: [])
            shard.post {
                completion(.success(PeerReply(status: response.status, body: response.body, identity: identity)))
            }
        }
        let request = CellRelayScene.request(target: path, body: body)
        shard.post { [members] in members[peer.uri ?? ""]?.answer(request, reply) }
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        shard.post { completion(.failure(PeerLinkError(.refused, "no channels"))) }
    }
}

/// A client that keeps its response and may go away.
final class ClientReply: HTTPReply {
    private(set) var response: HTTPResponse?
    var onResponse: ((HTTPResponse) -> Void)?
    var onCancel: (() -> Void)?
    var onClientEnd: (() -> Void)?
    let connection = ClientConnection()

    var carrier: (any HTTPConnection)? { connection }
    var status: Int? { response?.status }
    var text: String? { response.map { String(decoding: $0.body, as: UTF8.self) } }

    func send(_ response: HTTPResponse) {
        guard self.response == nil else { return }
        self.response = response
        (onCancel, onClientEnd) = (nil, nil)
        onResponse?(response)
    }

    func goAway() {
        let action = onCancel
        onCancel = nil
        action?()
    }
}

final class ClientConnection: HTTPConnection {
    var claim: AnyObject?
    private(set) var endsSoon = false

    func endSoon() { endsSoon = true }
}
