import EventModel
import Membership
import PeerProtocol
import SansIO

/// Accepts the tunnels that end at this node. The counterpart of ``TunnelDialler``.
final class TunnelListener {
    var acceptors: [String: any PeerChannelAcceptor] = [:]

    private let own: NodeIdentity
    private let trustDomain: String
    private let clock: any ClockPort
    private let makeCipher: TunnelCipher.Factory
    private let accounts: () -> Set<AccountID>
    private weak var handler: (any PeerFrameHandler)?
    /// The channels of each verified node, oldest first.
    private var channels: [NodeIdentity: [TunnelChannel]] = [:]
    private var sessions: [UInt64: UplinkSession] = [:]
    /// The tunnels whose other end is not verified yet, by the neighbour that they come from.
    private var handshakes: [CellIdentity: Int] = [:]
    private var lastNumber: UInt64 = 0
    /// The number of tunnels, including those in their handshake.
    private(set) var count: Int = 0

    private static let maximumTunnels: Int = 16_384
    private static let tunnelsPerNode: Int = 32
    /// Twice the default of ``RelaySettings/tunnelsPerCell``, so that one edge cannot use up the share of its relay.
    private static let handshakesPerNeighbour: Int = 2_048

    init(
        own: NodeIdentity,
        trustDomain: String,
        clock: any ClockPort,
        handler: (any PeerFrameHandler)?,
        makeCipher: @escaping TunnelCipher.Factory,
        accounts: @escaping () -> Set<AccountID>
    ) {
        (self.own, self.trustDomain, self.clock, self.handler) = (own, trustDomain, clock, handler)
        (self.makeCipher, self.accounts) = (makeCipher, accounts)
    }

    private var overload: TunnelEnd { TunnelEnd(.quota, "Node \(own.label) accepts no more tunnels.") }

    func hosts(_ account: AccountID) -> Bool { accounts().contains(account) }

    func accept(_ stream: TunnelStream, from node: NodeIdentity) {
        let neighbour = CellIdentity(of: node)
        guard count < Self.maximumTunnels, handshakes[neighbour, default: 0] < Self.handshakesPerNeighbour else {
            return stream.close(overload)
        }
        let channel: TunnelChannel
        do {
            channel = TunnelChannel(stream, cipher: try makeCipher(false), clock: clock)
        } catch {
            return stream.close(TunnelEnd(.untrusted, "TLS cannot start: \(error)."))
        }
        count += 1
        handshakes[neighbour, default: 0] += 1
        channel.onRelease = { [weak self, unowned channel] in
            if !channel.isEstablished { self?.endHandshake(from: neighbour) }
            self?.release(channel)
        }
        channel.start()
        channel.onHandshake = { [weak self, unowned channel] in
            self?.endHandshake(from: neighbour)
            self?.admit(channel)
        }
        stream.accept()
    }

    private func endHandshake(from neighbour: CellIdentity) {
        handshakes[neighbour] = handshakes[neighbour].flatMap { $0 > 1 ? $0 - 1 : nil }
    }

    private func admit(_ channel: TunnelChannel) {
        guard let peer = NodeIdentity(channel.identity, trustDomain: trustDomain) else {
            return channel.stream.fail(TunnelEnd(.untrusted, "The certificate names no node of \(trustDomain)."))
        }
        guard channels[peer, default: []].count < Self.tunnelsPerNode else { return channel.stream.fail(overload) }
        channels[peer, default: []].append(channel)
        channel.onMessage = { [weak self, unowned channel] request in
            channel.onMessage = nil
            channel.finishOpening()
            self?.serve(request, on: channel, of: peer)
        }
    }

    private func release(_ channel: TunnelChannel) {
        count -= 1
        guard let peer = NodeIdentity(channel.identity, trustDomain: trustDomain) else { return }
        channels[peer]?.removeAll { $0 === channel }
        if channels[peer]?.isEmpty == true { channels[peer] = nil }
    }

    private func serve(_ request: [UInt8], on channel: TunnelChannel, of peer: NodeIdentity) {
        var reader = ByteReader(request)
        // A relay may have changed the account outside of TLS.
        guard let account = reader.integer(UInt64.self).flatMap({ AccountID(number: $0) }), hosts(account) else {
            return channel.stream.fail(TunnelEnd(.unreachable, "Cell \(own.cell) does not host the account."))
        }
        let path = String(decoding: request[reader.position...], as: UTF8.self)
        if path == PeerPath.events { return beginSession(on: channel, with: peer) }
        guard let acceptor = acceptors[path] else {
            return channel.stream.fail(TunnelEnd(.unsupported, "Node \(own.label) does not serve \(path)."))
        }
        let info = HTTPConnectionInfo(
            remoteAddress: "",
            isSecure: true,
            majorVersion: 2,
            clientIdentity: channel.identity
        )
        if let refusal = acceptor.refusal(path: path, connection: info) {
            let text = "status \(refusal.status): \(String(decoding: refusal.body, as: UTF8.self))"
            let code: TunnelEnd.Code = refusal.status == 403 ? .untrusted : .unreachable
            return channel.stream.fail(TunnelEnd(code, "Node \(own.label) refused the channel with \(text)"))
        }
        channel.send([])
        acceptor.accepted(channel, path: path)
    }

    private func beginSession(on channel: TunnelChannel, with peer: NodeIdentity) {
        let session = UplinkSession(channel, peer: peer, clock: clock, settings: .init(), handler: handler)
        session.assume(roundTrip: (channel.openingTime ?? .zero) / 2)
        lastNumber += 1
        sessions[lastNumber] = session
        session.onEnd = { [weak self, number = lastNumber] _ in self?.sessions[number] = nil }
        channel.send([])
        session.start()
        session.tell(hosting: hosting)
    }

    private var hosting: [UInt8] { UplinkGreeting(accounts: Array(accounts())).encoded }

    /// Tells the other ends which accounts this cell hosts now.
    func announce() {
        guard !sessions.isEmpty else { return }
        let hosting = hosting
        for number in sessions.keys.sorted() { sessions[number]?.tell(hosting: hosting) }
    }

    func endAll(_ end: TunnelEnd) {
        for channel in channels.sorted(by: { $0.key < $1.key }).flatMap(\.value) { channel.stream.fail(end) }
    }
}
