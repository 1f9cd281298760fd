import Cluster
import EventModel
import MemoryPorts
import PeerProtocol
import SansIO
import Simulation

/// Links with scripted answers that record their requests.
final class ScriptedLinks: PeerLinkPort {
    struct Request {
        var node: String
        var events: Int
        var version: UInt8
        var timeout: Duration
    }

    let shard: VirtualShard
    /// HTTP statuses of answers without a frame, by the node's name.
    var plainStatus: [String: Int] = [:]
    var answer: (Request) -> Result<VerdictFrame, PeerLinkError>? = { request in
        .success(VerdictFrame(verdicts: [PeerVerdict](repeating: .accepted, count: request.events)))
    }
    /// How long a request occupies the link. A request that waits longer than its timeout arrives, but gets no answer.
    var serviceTime: Duration?
    private var busyUntil = Timestamp.zero
    var compressor: (any CompressionPort)?
    var scope = "*.account.example.com"
    private(set) var requests: [Request] = []

    init(_ shard: VirtualShard) {
        self.shard = shard
    }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        let plain = compressor.flatMap { try? ForwardFrame.expanded(body, by: $0) } ?? body
        let count = ForwardFrame(anyForm: [70, 87] + plain[2...])?.items.count ?? 0
        let request = Request(node: peer.uri ?? "", events: count, version: plain[2] & ~0x40, timeout: timeout)
        requests.append(request)
        let identity = CertificateIdentity(uris: [peer.uri ?? ""], dnsNames: [scope])
        var delay = Duration.milliseconds(5)
        if let serviceTime {
            busyUntil = max(busyUntil, shard.now) + serviceTime
            delay = busyUntil - shard.now
        }
        guard delay <= timeout else {
            let error = PeerLinkError(.timedOut, "no answer in time", mayHaveArrived: true)
            _ = shard.schedule(after: timeout, for: .node) { completion(.failure(error)) }
            return
        }
        _ = shard.schedule(after: delay, for: .node) { [self] in
            if let status = plainStatus.first(where: { request.node.hasSuffix($0.key) })?.value {
                return completion(.success(PeerReply(status: status, body: [], identity: identity)))
            }
            switch answer(request) {
            case nil: break
            case .success(let frame)?:
                completion(.success(PeerReply(status: 200, body: frame.encoded(), identity: identity)))
            case .failure(let error)?: completion(.failure(error))
            }
        }
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        _ = shard.schedule(after: .zero, for: .node) { completion(.failure(PeerLinkError(.refused, "no channels"))) }
    }
}

/// One end of an uplink with scripted answers.
final class ScriptedChannel: PeerChannel {
    let identity: CertificateIdentity
    var onMessage: (([UInt8]) -> Void)?
    var onClose: ((PeerLinkError?) -> Void)?
    var onDrained: (() -> Void)?
    var unsentBytes = 0
    var receivedBytes = 0
    var isRetired = false
    /// The answers to questions; nil for no answer.
    var answer: (ForwardFrame) -> VerdictFrame? = { _ in nil }
    private(set) var questions: [ForwardFrame] = []
    private(set) var pings = 0
    private(set) var isClosed = false
    private(set) var isBroken = false
    /// Called when this side closes the channel.
    var didClose: () -> Void = {}

    init(node: String, scope: String = "*.account.example.com") {
        identity = CertificateIdentity(uris: [node], dnsNames: [scope])
    }

    func send(_ message: [UInt8]) {
        guard let message = try? ChannelMessage.decode(message) else { return }
        if message.kind == .ping { pings += 1 }
        guard message.kind == .question, let frame = ForwardFrame(anyForm: message.body)
        else { return }
        questions.append(frame)
        if let answer = answer(frame) { hear(.answer, message.number, answer.encoded()) }
    }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        didClose()
    }

    /// Delivers a message from the other side.
    func hear(_ kind: ChannelMessage.Kind, _ number: UInt64 = 0, _ body: [UInt8]) {
        onMessage?(ChannelMessage(kind, number: number, body: body).encoded)
    }

    /// Breaks the connection; `unsentBytes` were not sent.
    func breakDown(unsentBytes: Int) {
        self.unsentBytes = unsentBytes
        isBroken = true
        onClose?(PeerLinkError(.broken, "the connection was lost", mayHaveArrived: true))
    }
}
