import EventModel
import Membership
import SansIO

/// Opens the channels of a gateway.
package protocol GatewayDialer: AnyObject {
    /// Called when a member of a dialled cell has become its leader.
    var onLeader: (NodeIdentity) -> Void { get set }

    /// Opens a channel to the node that serves a cell, and completes on a later turn. `attempt` counts the preceding failures.
    func dial(_ route: GatewayRoute, attempt: Int, completion: @escaping (Result<any PeerChannel, DialFailure>) -> Void)

    /// The gateway no longer uses a cell.
    func release(_ cell: CellIdentity)
}

/// Keeps a session with each cell that a gateway uses.
final class CellLinks {
    private final class Link {
        /// The newest is last; the others only finish their calls.
        var sessions: [GatewaySession] = []
        /// The number of the dial in progress.
        var dial: UInt64?
        var nextDialAt: Int64 = .min
        var failures: Int = 0
        var failure: GatewayFailure?
        var secondsToLive: Int = 0
    }

    /// Called when a session has opened.
    var onOpen: () -> Void = {}
    /// Called when a cell fails in another way than before.
    var onFailure: (CellIdentity, DialFailure) -> Void = { _, _ in }

    private let dialer: any GatewayDialer
    private let trustDomain: String
    private let clock: any ClockPort
    private var links: [CellIdentity: Link] = [:]
    private var lastDial: UInt64 = 0

    private static let maximumLinks: Int = 4_096
    /// How long a former leader may still send its last responses.
    private static let formerLeaderGrace: Duration = .seconds(1)

    init(dialer: any GatewayDialer, trustDomain: String, clock: any ClockPort) {
        (self.dialer, self.trustDomain, self.clock) = (dialer, trustDomain, clock)
        dialer.onLeader = { [weak self] in self?.follow($0) }
    }

    var openCount: Int { links.values.count { $0.sessions.last?.takesCalls == true } }

    /// The session with a cell. If there is none, dials in the background and throws the last failure.
    func session(to route: GatewayRoute, keepingSeconds seconds: Int = 60) throws(GatewayFailure) -> GatewaySession {
        let link: Link
        if let known = links[route.cell] {
            link = known
        } else {
            guard links.count < Self.maximumLinks else { throw .busy }
            link = Link()
            links[route.cell] = link
        }
        link.secondsToLive = max(link.secondsToLive, seconds)
        if let session = link.sessions.last, session.takesCalls { return session }
        if link.dial == nil, clock.uptime.milliseconds >= link.nextDialAt { dial(route, link) }
        throw link.failure ?? .unreachable
    }

    /// Whether a cell is being dialled, and has not failed since its last session.
    func isOpening(_ cell: CellIdentity) -> Bool { links[cell].map { $0.dial != nil && $0.failures == 0 } ?? false }

    func endWaits() {
        for (_, link) in links.sorted(by: { $0.key < $1.key }) {
            for session in link.sessions { session.endWaits() }
        }
    }

    /// Called once a second.
    func tick() {
        for (cell, link) in links.sorted(by: { $0.key < $1.key }) {
            link.secondsToLive -= 1
            for session in link.sessions {
                session.tick()
                if session.isIdle, !session.takesCalls || link.secondsToLive < 0 { session.close() }
            }
            link.sessions.removeAll { $0.isIdle && !$0.takesCalls }
            guard link.sessions.isEmpty, link.dial == nil, link.secondsToLive < 0 else { continue }
            links[cell] = nil
            dialer.release(cell)
        }
    }

    func close() {
        for (_, link) in links.sorted(by: { $0.key < $1.key }) {
            link.dial = nil
            for session in link.sessions { session.close() }
        }
    }

    private func dial(_ route: GatewayRoute, _ link: Link) {
        lastDial += 1
        link.dial = lastDial
        dialer.dial(route, attempt: link.failures) { [weak self, lastDial] result in
            guard let self, link.dial == lastDial else {
                try? result.get().close()
                return
            }
            link.dial = nil
            switch result.flatMap({ self.open($0, to: route.cell) }) {
            case .success(let session):
                link.sessions.append(session)
                (link.failures, link.failure) = (0, nil)
            case .failure(let error):
                if link.failure != error.failure { onFailure(route.cell, error) }
                (link.failures, link.failure) = (link.failures + 1, error.failure)
            }
            link.nextDialAt = clock.uptime.milliseconds + Int64(min(50 * (link.failures + 1), 500))
            if link.failure == nil { onOpen() }
        }
    }

    private func open(_ channel: any PeerChannel, to cell: CellIdentity) -> Result<GatewaySession, DialFailure> {
        guard let node = NodeIdentity(channel.identity, trustDomain: trustDomain), CellIdentity(of: node) == cell else {
            channel.close()
            return .failure(DialFailure(.unreachable, "the node that responds belongs to another cell"))
        }
        return .success(GatewaySession(channel, node: node, trustDomain: trustDomain, clock: clock))
    }

    /// Leaves the other members of a leader's cell. One whose machine is gone would otherwise be noticed only by its silence.
    private func follow(_ leader: NodeIdentity) {
        guard let link = links[CellIdentity(of: leader)] else { return }
        (link.dial, link.nextDialAt, link.failures) = (nil, .min, 0)
        for session in link.sessions where session.node != leader {
            session.retire()
            _ = clock.schedule(after: Self.formerLeaderGrace, for: .node) { session.close() }
        }
    }
}
