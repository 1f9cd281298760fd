import SansIO

/// One connection between two processes. Each direction keeps the order of messages, and loses none while the
/// connection is open.
final class SimulatedConnection {
    let client: Machine
    let server: Machine
    let lives: (client: Int, server: Int)
    let certificates: (client: SimulatedCertificate, server: SimulatedCertificate)
    private(set) var isOpen = true
    /// Whether one end has a new certificate since the connection was made. Open requests and channels continue.
    var isRetired: Bool { client.certificate != certificates.client || server.certificate != certificates.server }
    /// Whether the server asked its client to use another connection, which happens within seconds after it got a new
    /// certificate.
    private(set) var isLeaving = false
    /// True if the connection is half open: both ends consider it open, but no message arrives any more.
    var isDead = false

    /// The slow line of one end, if there is one.
    let line: SimulatedLine?
    /// What the client knows of the progress on that line.
    private var progress: LinkProgress = LinkProgress()
    private var probes: UInt64 = 0

    private struct Message {
        let bytes: Int
        let onLeave: (() -> Void)?
        let onSegment: ((Int) -> Void)?
        let action: () -> Void
    }

    /// One direction.
    private struct Lane {
        var waiting: [Message] = []
        var lastArrival: Int64 = 0
        var isRetrying = false
    }

    private var up = Lane()
    private var down = Lane()
    /// What each end must be told when the connection is lost, by number. Messages between the ends do not depend on
    /// it.
    private var clientUses: [Int: (PeerLinkError) -> Void] = [:]
    private var serverUses: [Int: (PeerLinkError) -> Void] = [:]
    private var lastUse = 0
    private var silence = 0
    private var idle = 0
    private var world: World { client.world }
    private static let channelTimeout: Int64 = 10_000_000

    private final class Flag {
        var value = false
    }

    init(
        _ client: Machine,
        _ server: Machine,
        lives: (client: Int, server: Int),
        certificates: (client: SimulatedCertificate, server: SimulatedCertificate)
    ) {
        self.client = client
        self.server = server
        self.lives = lives
        self.certificates = certificates
        line = client.world.network.lines[client.index] ?? client.world.network.lines[server.index]
        if let line { progress.measured(roundTrip: line.shape.roundTrip) }
        world.after(.seconds(2)) { [self] in watch() }
    }

    /// Whether a request whose timeout has passed may continue, as the transport decides it. Without a slow line, none may.
    func mayContinue(_ wait: inout LinkProgress.Wait) -> Bool {
        guard line != nil else { return false }
        let verdict = progress.judge(&wait, grace: progress.allowance, now: .microseconds(world.time))
        guard verdict == .probe else { return verdict == .wait }
        progress.probed(at: .microseconds(world.time))
        probes += 1
        send(toServer: true) { [self, probes] in
            send(toServer: false) { [self] in progress.answered(probe: probes, at: .microseconds(world.time)) }
        }
        return true
    }

    /// Makes a request. The exchange finishes with the answer, or when the connection is lost.
    func request(_ body: [UInt8], path: String, _ exchange: SimulatedExchange) {
        guard isOpen else {
            return exchange.finish(.failure(PeerLinkError(.broken, "the connection broke")))
        }
        let use = nextUse()
        clientUses[use] = { error in exchange.finish(.failure(error)) }
        exchange.isSent = true
        exchange.sent = (self, .microseconds(world.time))
        let reply = SimulatedReply { [weak self] response in
            guard let self else { return }
            serverUses[use] = nil
            send(toServer: false, bytes: response.body.count) { [weak self] in
                guard let self else { return }
                clientUses[use] = nil
                let identity = certificates.server.identity
                exchange.finish(.success(PeerReply(status: response.status, body: response.body, identity: identity)))
            }
        }
        exchange.onAbandon = { [weak self] in
            self?.clientUses[use] = nil
            self?.send(toServer: true) { reply.cancel() }
        }
        // The transport puts a ping behind each 16 KB of a body.
        var unmarked = 0
        let mark: (Int) -> Void = { [weak self] count in
            unmarked += count
            guard unmarked >= 16 << 10 else { return }
            unmarked = 0
            self?.send(toServer: false) {}
        }
        send(toServer: true, bytes: body.count, onSegment: mark) { [weak self] in
            guard let self, !reply.isOver, !server.isMute else { return }
            serverUses[use] = { _ in reply.cancel() }
            guard let handler = server.requestHandler else { return reply.send(HTTPResponse(status: 503)) }
            handler.handle(
                HTTPRequest(method: "POST", target: path, headers: [], body: body, connection: connectionInfo),
                reply
            )
        }
    }

    /// Opens a channel; the acceptor of the server decides whether to accept it.
    func openChannel(path: String, _ completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void) {
        guard isOpen else { return completion(.failure(PeerLinkError(.broken, "the connection broke"))) }
        let use = nextUse()
        let isAnswered = Flag()
        clientUses[use] = { error in completion(.failure(error)) }
        let near = SimulatedChannel(self, use, isClient: true)
        let far = SimulatedChannel(self, use, isClient: false)
        near.other = far
        far.other = near
        // The transport has the same time limit.
        client.later(Self.channelTimeout + progress.allowance.microseconds, life: lives.client) { [weak self] in
            guard let self, isOpen, !isAnswered.value else { return }
            clientUses[use] = nil
            isAnswered.value = true
            completion(.failure(PeerLinkError(.timedOut, "the peer does not answer")))
        }
        send(toServer: true) { [weak self] in
            guard let self, !server.isMute else { return }
            let refusal = server.channelAcceptor.map { $0.refusal(path: path, connection: self.connectionInfo) }
            if let acceptor = server.channelAcceptor, refusal == .some(nil) {
                serverUses[use] = { [weak far] error in far?.ended(error) }
                send(toServer: false) { [weak self] in
                    // A broken connection has failed already, and would never end the channel.
                    guard let self, isOpen else { return }
                    guard !isAnswered.value else { return near.close() }
                    isAnswered.value = true
                    clientUses[use] = { [weak near] error in near?.ended(error) }
                    completion(.success(near))
                }
                acceptor.accepted(far, path: path)
            } else {
                let status = (refusal ?? nil)?.status ?? 503
                send(toServer: false) { [weak self] in
                    guard !isAnswered.value else { return }
                    isAnswered.value = true
                    self?.clientUses[use] = nil
                    completion(.failure(PeerLinkError(.refused, "the peer answers \(status)")))
                }
            }
        }
    }

    /// Runs `action` on the shard of the other end, after everything that was sent before, and `onLeave` when the
    /// message is on its way. On a slow line, `onSegment` runs there with the size of each part that arrives.
    func send(
        toServer: Bool,
        bytes: Int = 0,
        onLeave: (() -> Void)? = nil,
        onSegment: ((Int) -> Void)? = nil,
        _ action: @escaping () -> Void
    ) {
        guard isOpen, !isDead else { return }
        world.network.statistics.linkMessages += 1
        let message = Message(bytes: bytes, onLeave: onLeave, onSegment: onSegment, action: action)
        if toServer { up.waiting.append(message) } else { down.waiting.append(message) }
        pump(toServer: toServer)
    }

    /// Records that one end has closed a channel.
    func released(_ use: Int, isClient: Bool) {
        if isClient { clientUses[use] = nil } else { serverUses[use] = nil }
    }

    /// Handles a process that has ended at one end. The other end is notified at once if the machine can still answer
    /// it.
    func ended(_ machine: Machine) {
        guard isOpen else { return }
        let other = machine === client ? server : client
        if machine === client { clientUses = [:] } else { serverUses = [:] }
        // Otherwise ``watch()`` detects it.
        guard !world.network.isBlocked(from: machine, to: other) else { return }
        let delay = world.network.reliableDelay(from: machine, to: other)
        world.after(.microseconds(delay)) { [self] in breakDown(PeerLinkError(.broken, "the peer is gone")) }
    }

    var connectionInfo: HTTPConnectionInfo {
        HTTPConnectionInfo(
            remoteAddress: client.endpoint.host,
            isSecure: true,
            majorVersion: 2,
            clientIdentity: certificates.client.identity
        )
    }

    private func nextUse() -> Int {
        lastUse += 1
        return lastUse
    }

    private func pump(toServer: Bool) {
        let (sender, receiver) = toServer ? (client, server) : (server, client)
        let life = toServer ? lives.server : lives.client
        if toServer ? up.isRetrying : down.isRetrying { return }
        if world.network.isBlocked(from: sender, to: receiver) {
            if toServer { up.isRetrying = true } else { down.isRetrying = true }
            world.after(.milliseconds(500)) { [weak self] in
                guard let self, isOpen else { return }
                if toServer { up.isRetrying = false } else { down.isRetrying = false }
                pump(toServer: toServer)
            }
            return
        }
        var lane = toServer ? up : down
        for message in lane.waiting {
            message.onLeave?()
            for segment in line?.carry(message.bytes, from: sender) ?? [] {
                lane.lastArrival = max(lane.lastArrival, segment.arrival)
                receiver.later(lane.lastArrival - world.time, life: life) { [self] in
                    if !toServer { progress.heard(at: .microseconds(world.time)) }
                    message.onSegment?(segment.bytes)
                }
            }
            if line == nil {
                let arrival = world.time + world.network.reliableDelay(from: sender, to: receiver)
                lane.lastArrival = max(lane.lastArrival, arrival)
            }
            receiver.later(lane.lastArrival - world.time, life: life, message.action)
        }
        lane.waiting = []
        if toServer { up = lane } else { down = lane }
    }

    /// Stands for pings in both directions: the connection is closed if one end does not answer for ten seconds.
    private func watch() {
        guard isOpen else { return }
        let network = world.network
        let answers =
            !isDead && client.isRunning && server.isRunning
            && client.life == lives.client && server.life == lives.server
            && !network.isBlocked(from: client, to: server) && !network.isBlocked(from: server, to: client)
        if answers, server.certificate != certificates.server { isLeaving = true }
        silence = answers ? 0 : silence + 1
        idle = clientUses.isEmpty && serverUses.isEmpty ? idle + 1 : 0
        if silence >= 5 {
            breakDown(PeerLinkError(.broken, "no answer for ten seconds", mayHaveArrived: true))
        } else if let reason = certificates.client.refusal(by: server) ?? certificates.server.refusal(by: client) {
            breakDown(PeerLinkError(.handshake, reason, mayHaveArrived: true))
        } else if idle >= 30 {
            breakDown(PeerLinkError(.closed, "idle"))
        } else {
            world.after(.seconds(2)) { [self] in watch() }
        }
    }

    private func breakDown(_ error: PeerLinkError) {
        guard isOpen else { return }
        isOpen = false
        client.links.forget(self)
        var error = error
        error.mayHaveArrived = true
        tell(client, lives.client, clientUses, error)
        tell(server, lives.server, serverUses, error)
        clientUses = [:]
        serverUses = [:]
    }

    private func tell(_ machine: Machine, _ life: Int, _ uses: [Int: (PeerLinkError) -> Void], _ error: PeerLinkError) {
        for key in uses.keys.sorted() {
            guard let use = uses[key] else { continue }
            machine.later(1, life: life) { use(error) }
        }
    }
}
