import EventModel
import PeerProtocol
import RetryControl
import SansIO

/// The streams of tunnels on one link: an uplink, or a channel between two nodes that carries nothing else.
///
/// Streams take turns, so a tunnel whose reader is slow delays no other. The side that dialled uses odd numbers.
final class TunnelTrunk: UplinkMultiplexer {
    /// Called once, when the other side says that it supports tunnels.
    var onHello: (_ isTrunk: Bool) -> Void = { _ in }
    /// Takes a stream that the other side has opened, and must accept or close it.
    var onOpen: (TunnelStream, AccountID, _ relays: UInt8) -> Void = { _, _, _ in }

    private let peer: NodeIdentity
    private let clock: any ClockPort
    private weak var session: UplinkSession?
    private var streams: [UInt64: TunnelStream] = [:]
    private var nextNumber: UInt64
    private var senders: ArraySlice<TunnelStream> = []
    private var isScheduled: Bool = false
    private var unconfirmed: (sent: Int, received: Int) = (0, 0)
    private var isSupported: Bool = false
    /// Each opening may cost this node a TLS handshake.
    private var openings: Pacer

    private static let maximumStreams: Int = 16_384
    private static let openingRounds: Int = 6

    /// Attaches a trunk to a session that has not started yet.
    init(on session: UplinkSession, isDialler: Bool, clock: any ClockPort) {
        (self.session, self.clock, peer) = (session, clock, session.peer)
        nextNumber = isDialler ? 1 : 2
        openings = Pacer(rate: 300, burst: 1_000, now: clock.now)
        session.multiplexer = self
    }

    deinit {
        for stream in streams.values { stream.detach() }
    }

    var isBusy: Bool { !streams.isEmpty }

    /// Asks the other side for a stream, and completes when it has reached the cell of the account.
    func open(
        to account: AccountID,
        relays: UInt8,
        timeout: Duration,
        completion: @escaping (Result<TunnelStream, TunnelEnd>) -> Void
    ) {
        guard streams.count < Self.maximumStreams else { return completion(.failure(overload)) }
        let stream = TunnelStream(nextNumber, on: self)
        nextNumber += 2
        streams[stream.number] = stream
        stream.onEnd = { completion(.failure($0)) }
        stream.onAccept = { [clock, began = clock.elapsed] in
            stream.grace = min(.seconds(60), (clock.elapsed - began) * 4)
            stream.onEnd = nil
            completion(.success(stream))
        }
        watchOpening(of: stream, timeout: timeout, rounds: Self.openingRounds)
        send(.open(account, relays: relays), on: stream.number)
    }

    /// Fails a stream that is not accepted in time. While the other side is alive, a slow link further on may be the reason.
    private func watchOpening(of stream: TunnelStream, timeout: Duration, rounds: Int) {
        _ = clock.schedule(after: timeout, for: .node) { [weak self, weak stream] in
            guard let self, let stream, stream.onAccept != nil else { return }
            guard rounds > 1, let session, session.wasHeard(within: timeout) else {
                return stream.fail(TunnelEnd(.unreachable, "Node \(peer.label) did not open a tunnel in time."))
            }
            session.ping()
            watchOpening(of: stream, timeout: timeout, rounds: rounds - 1)
        }
    }

    private var overload: TunnelEnd { TunnelEnd(.quota, "The link to node \(peer.label) has too many tunnels.") }

    func send(_ frame: TunnelFrame, on number: UInt64 = 0) {
        session?.send(ChannelMessage(.tunnel, number: number, body: frame.encoded))
    }

    func enqueue(_ stream: TunnelStream) {
        guard stream.canSend, !stream.isQueued else { return }
        stream.isQueued = true
        senders.append(stream)
        flushSoon()
    }

    func remove(_ stream: TunnelStream) {
        streams[stream.number] = nil
        if senders.count > 2 * streams.count { senders.removeAll { !$0.isOpen } }
        session?.closeIfFinished()
    }

    private func flushSoon() {
        guard !isScheduled, !senders.isEmpty else { return }
        isScheduled = true
        _ = clock.schedule(after: .zero, for: .node) { [weak self] in self?.flush() }
    }

    private func waitsForLink() -> Bool {
        !senders.isEmpty && session?.wire?.pacer?.holds(self) { [weak self] in self?.flush() } == true
    }

    private func flush() {
        defer { isScheduled = false }
        while unconfirmed.sent < TunnelFrame.trunkWindow, !waitsForLink(), let stream = senders.popFirst() {
            stream.isQueued = false
            guard stream.canSend else { continue }
            let chunk = stream.takeChunk()
            unconfirmed.sent += chunk.count
            send(.data(chunk), on: stream.number)
            enqueue(stream)
            stream.onSent?(chunk.count)
        }
        senders = Array(senders)[...]
    }

    func receive(_ frame: TunnelFrame, on number: UInt64) {
        switch frame {
        case .hello(let isTrunk):
            guard !isSupported else { return }
            isSupported = true
            onHello(isTrunk)
        case .received(let count):
            unconfirmed.sent = max(0, unconfirmed.sent - Int(count))
            flushSoon()
        case .open(let account, let relays) where number % 2 != nextNumber % 2 && streams[number] == nil:
            guard streams.count < Self.maximumStreams, openings.take(now: clock.now) == .go else {
                return send(.close(overload), on: number)
            }
            let stream = TunnelStream(number, on: self)
            stream.grace = session?.allowance ?? .zero
            streams[number] = stream
            onOpen(stream, account, relays)
        case .data(let bytes):
            unconfirmed.received += bytes.count
            if unconfirmed.received >= TunnelFrame.trunkWindow / 8 {
                send(.received(UInt32(unconfirmed.received)))
                unconfirmed.received = 0
            }
            fallthrough
        // Frames may cross the end of their stream.
        default: streams[number]?.receive(frame)
        }
    }

    func sessionWasReplaced() {
        for number in streams.keys.sorted() { streams[number]?.retire() }
    }

    func sessionEnded(_ reason: String) {
        session = nil
        endAll(TunnelEnd(.unreachable, "The link to node \(peer.label) ended: \(reason)"))
    }

    private func endAll(_ end: TunnelEnd) {
        for number in streams.keys.sorted() { streams[number]?.ended(end) }
    }
}

extension NodeIdentity {
    /// The node in a message.
    var label: String { "\(node) of cell \(cell)" }
}
