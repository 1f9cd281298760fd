import EventModel
import PeerProtocol
import RetryControl
import SansIO

/// Keeps a request for the roster open at one address, for as long as its owner keeps the watch.
final class RosterWatch {
    let address: PeerAddress
    /// The node whose certificate the address showed last, or must show.
    var node: NodeIdentity?
    /// The latest roster; nil while the node does not respond with one.
    private(set) var roster: CellRoster?
    /// Whether the node said that its cell has no other members.
    private(set) var isLone: Bool = false
    /// The term in which the node claims to lead. The owner clears it when a later term is known.
    var term: UInt64?
    /// Called after a change of the properties above.
    var onChange: (RosterWatch) -> Void = { _ in }
    /// Whether the node is asked only rarely once its roster has stopped changing.
    var isResting: Bool = false {
        didSet { if !isResting, isPostponed { hurry() } }
    }

    private let trustDomain: String
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private var generator: SeededGenerator
    /// The body of the latest response, which may have fields that this release skips.
    private var known: [UInt8] = []
    private var failures: Int = 0
    private var timer: TimerToken?
    /// The number of the latest request; responses to earlier ones are ignored.
    private var number: UInt64 = 0
    private var sentAt: Timestamp?
    /// Whether the latest request has brought no new roster.
    private var isSettled: Bool = false
    private var isPostponed: Bool = false

    private static let backoff: RetryBackoff = RetryBackoff(base: .milliseconds(250), cap: .seconds(15))
    /// The least time between requests, whatever the node responds.
    private static let spacing: Duration = .milliseconds(100)
    /// How often a lone node is asked whether it has become a member.
    private static let loneInterval: Duration = .seconds(300)
    /// How often a resting watch asks, to learn of replaced members. Each time costs a TLS handshake.
    private static let restingInterval: Duration = .seconds(12 * 3_600)
    private static let maximumBytes: Int = 64 << 10

    init(_ address: PeerAddress, trustDomain: String, links: any PeerLinkPort, clock: any ClockPort, seed: UInt64) {
        (self.address, self.trustDomain, self.links, self.clock) = (address, trustDomain, links, clock)
        node = address.uri.flatMap { NodeIdentity(uri: $0) }
        generator = SeededGenerator(seed: seed)
        poll(after: .zero)
    }

    /// Asks again now, even if a request is open: its connection may have died silently.
    func hurry() {
        (failures, isSettled) = (0, false)
        poll(after: .zero)
    }

    /// Asks again now if the node has given no roster, at most once a second.
    func refresh() {
        guard roster == nil, timer != nil, let sentAt else { return }
        isSettled = false
        poll(after: sentAt + .seconds(1) - clock.now)
    }

    private func poll(after delay: Duration) {
        if let timer { clock.cancel(timer) }
        let least = sentAt.map { $0 + Self.spacing - clock.now } ?? .zero
        timer = clock.schedule(after: max(delay, least, .zero), for: .node) { [weak self] in self?.send() }
    }

    private func send() {
        if isResting, isSettled, let due = sentAt.map({ $0 + Self.restingInterval }), clock.now < due {
            isPostponed = true
            return poll(after: due - clock.now)
        }
        (timer, sentAt, isPostponed) = (nil, clock.now, false)
        number += 1
        let timeout = PeerPath.rosterWait + .seconds(15)
        links.exchange(known, path: PeerPath.roster, with: address, timeout: timeout) { [weak self, number] result in
            if self?.number == number { self?.take(try? result.get()) }
        }
    }

    private func take(_ reply: PeerReply?) {
        let before = (node, roster, isLone)
        (roster, isLone, known) = (nil, false, [])
        var delay: Duration?
        if let reply, let sender = NodeIdentity(reply.identity, trustDomain: trustDomain) {
            (node, isLone) = (sender, reply.status == 204)
            if isLone { delay = Self.loneInterval }
            if reply.status == 200, reply.body.count <= Self.maximumBytes,
                let decoded = try? CellRoster(decoding: reply.body)
            {
                (roster, known, delay) = (decoded, reply.body, .zero)
            }
        }
        isSettled = roster == nil || roster == before.1
        failures = delay == nil ? failures + 1 : 0
        poll(after: delay ?? Self.backoff.delay(beforeRetry: failures, using: &generator))
        guard before != (node, roster, isLone) || term != roster?.term else { return }
        term = roster?.term
        onChange(self)
    }
}
