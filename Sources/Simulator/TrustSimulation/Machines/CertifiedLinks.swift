import Certificates
import SansIO
import Simulation

/// Links whose ends verify each other with their ``ModelTrustStore``s. Each request has a connection of its own.
final class CertifiedLinks: PeerLinkPort {
    enum Kind {
        case verified
        /// The client accepts any server.
        case unverified
        /// Neither end refuses a superseded incarnation, and the client stays anonymous.
        case inquiry
    }

    let network: HostNetwork
    let clock: RoleClock
    let trust: ModelTrustStore
    let kind: Kind

    init(_ network: HostNetwork, clock: RoleClock, trust: ModelTrustStore, kind: Kind = .verified) {
        self.network = network
        self.clock = clock
        self.trust = trust
        self.kind = kind
    }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        guard clock.isActive else { return }
        guard let machine = network.machine(at: peer.endpoint.host), network.hasRoute(clock.machine, machine) else {
            return clock.after(min(timeout, .seconds(5))) { completion(.failure(.init(.unreachable, "no answer"))) }
        }
        guard let server = machine.node as? any Listening, server.listens(on: peer.endpoint.port) else {
            return clock.after(.milliseconds(1)) { completion(.failure(.init(.unreachable, "connection refused"))) }
        }
        Exchange(self, server: machine, timeout: timeout, completion).send(body, path: path, to: server, at: peer)
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        preconditionFailure("the control plane opens no channels, and uplinks are a model")
    }
}

/// One request and its response.
final class Exchange: HTTPReply {
    let server: Machine
    var onCancel: (() -> Void)?

    private let links: CertifiedLinks
    private let number: Int
    private var completion: ((Result<PeerReply, PeerLinkError>) -> Void)?
    private var timer: TimerToken?
    private var serverClock: RoleClock?
    private var serverIdentity: CertificateIdentity = CertificateIdentity(uris: [], dnsNames: [])
    private var isAnswered: Bool = false

    var isOpen: Bool { completion != nil && !isAnswered }
    private var network: HostNetwork { links.network }
    private var latency: Duration { .microseconds(500 + network.generator.next() % 20_000) }

    fileprivate init(
        _ links: CertifiedLinks,
        server: Machine,
        timeout: Duration,
        _ completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        self.links = links
        self.server = server
        self.completion = completion
        links.network.exchangeCount += 1
        number = links.network.exchangeCount
        network.exchanges[number] = self
        timer = links.clock.schedule(after: timeout, for: .node) { [self] in
            fail(PeerLinkError(.timedOut, "no answer within \(timeout)", mayHaveArrived: true))
        }
    }

    fileprivate func send(_ body: [UInt8], path: String, to process: any Listening, at peer: PeerAddress) {
        serverClock = process.clock
        process.clock.after(latency) { [self] in
            guard completion != nil else { return }
            let isMutual: Bool = peer.endpoint.port == HostNetwork.peerPort
            if let error = handshake(with: process, expecting: peer.uri, isMutual: isMutual) { return fail(error) }
            serverIdentity = process.trust.ownChain[0].identity
            let connection: HTTPConnectionInfo = HTTPConnectionInfo(
                remoteAddress: links.clock.machine.endpoint.host,
                isSecure: true,
                majorVersion: 2,
                clientIdentity: isMutual && links.kind == .verified ? links.trust.ownChain[0].identity : nil
            )
            let request: HTTPRequest = HTTPRequest(
                method: "POST",
                target: path,
                headers: [],
                body: body,
                connection: connection
            )
            process.handle(request, on: peer.endpoint.port, self)
        }
    }

    private func handshake(with process: any Listening, expecting uri: String?, isMutual: Bool) -> PeerLinkError? {
        let isInquiry: Bool = links.kind == .inquiry
        if links.kind != .unverified,
            let reason = network.refusal(of: process.trust, by: links.trust, at: links.clock.now, isInquiry: isInquiry)
        {
            return PeerLinkError(.handshake, reason)
        }
        if isMutual,
            let reason = network.refusal(of: links.trust, by: process.trust, at: server.now, isInquiry: isInquiry)
        {
            return PeerLinkError(.handshake, "the peer refuses this node: \(reason)")
        }
        guard let uri, !process.trust.ownChain[0].identity.uris.contains(uri) else { return nil }
        return PeerLinkError(.wrongIdentity, "the peer is not \(uri)")
    }

    func send(_ response: HTTPResponse) {
        guard !isAnswered, completion != nil else { return }
        isAnswered = true
        onCancel = nil
        guard network.hasRoute(links.clock.machine, server) else { return }
        guard !network.generator.chance(network.responseLoss) else { return breakDown() }
        network.world.note(UInt64(response.status) << 32 | UInt64(response.body.count))
        finish(.success(PeerReply(status: response.status, body: response.body, identity: serverIdentity)))
    }

    func breakDown() { fail(PeerLinkError(.broken, "the connection broke", mayHaveArrived: true)) }

    private func fail(_ error: PeerLinkError) {
        if let onCancel, completion != nil { serverClock?.after(latency) { [self] in if !isAnswered { onCancel() } } }
        onCancel = nil
        finish(.failure(error))
    }

    private func finish(_ result: Result<PeerReply, PeerLinkError>) {
        guard let completion else { return }
        self.completion = nil
        network.exchanges[number] = nil
        if let timer { links.clock.cancel(timer) }
        links.clock.after(latency) { completion(result) }
    }
}
