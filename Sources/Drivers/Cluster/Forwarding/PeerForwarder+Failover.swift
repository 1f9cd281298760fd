import EventModel
import Membership
import SansIO

/// The requests to one cell of several members, which outlive a change of its leader.
struct LaneFailover {
    /// What the follower knows about the cell; nil for a lone node.
    var cell: RemoteCell?
    /// The requests in flight, by their tickets.
    var inFlight: [UInt64: PeerRequest] = [:]
    var lastTicket: UInt64 = 0
    /// The requests that no member took.
    var held: [PeerRequest] = []
    /// When the first request failed since the cell last answered one.
    var failingSince: Timestamp?
}

/// A failover is no outage: its requests wait here, so they count as no attempt, open no circuit breaker, and start no backoff.
/// Repeating a request is safe, because the members of a cell share their duplicate window.
extension PeerForwarder {
    /// How long requests wait for a leader before they fail.
    private static let failoverPatience: Duration = .seconds(8)
    /// How often they are repeated meanwhile, in case a new leader is not announced.
    private static let holdInterval: Duration = .milliseconds(500)
    private static let routePatience: Duration = .seconds(3)
    private static let routeInterval: Duration = .milliseconds(50)

    /// Lets events without a route wait during the next seconds. A new leader has no uplinks yet, and has heard no gossip.
    public func expectRoutes() { routesExpectedUntil = clock.now + Self.routePatience }

    /// Applies what the follower has learned about a cell. A new leader gets all requests that other members have not answered.
    public func cellChanged(_ identity: CellIdentity) {
        guard let lane = lanes[identity] else { return }
        let former = lane.failover.cell?.leader
        lane.failover.cell = follower?[identity]
        guard let leader = lane.failover.cell?.leader, leader != former else { return }
        for (ticket, request) in lane.failover.inFlight.sorted(by: { $0.key < $1.key })
        where request.node != leader.identity {
            lane.failover.inFlight[ticket] = nil
            release(request)
            lane.failover.held.append(request)
        }
        sendHeld(lane)
    }

    /// The route that led to a cell of several members a moment ago. Gossip has none between the departure of one leader and the
    /// arrival of the next.
    func lastRoute(to account: AccountID) -> AccountRoute? {
        guard let last = lastRoutes[account], clock.now < last.usedAt + Self.failoverPatience else { return nil }
        return last.route
    }

    /// Calls `retry` soon if routes are still expected; returns whether it will.
    func awaitRoute(_ retry: @escaping () -> Void) -> Bool {
        guard let routesExpectedUntil, clock.now < routesExpectedUntil else { return false }
        _ = clock.schedule(after: Self.routeInterval, for: .node, retry)
        return true
    }

    /// Keeps a failed request for the next leader; returns false if it must fail.
    func hold(_ request: PeerRequest, after failure: ForwardFailure) -> Bool {
        let lane = request.lane
        guard let cell = lane.failover.cell, cell.members.count > 1,
            failure.code == .unreachable || failure.code == .refused
        else { return false }
        let since = lane.failover.failingSince ?? clock.now
        lane.failover.failingSince = since
        guard clock.now < since + Self.failoverPatience else { return false }
        lane.failure = LaneFailure(failure, of: request.items)
        lane.failover.held.append(request)
        if lane.failover.held.count == 1 {
            _ = clock.schedule(after: Self.holdInterval, for: .node) { [weak self] in self?.sendHeld(lane) }
        }
        return true
    }

    private func sendHeld(_ lane: Lane) {
        let held = lane.failover.held
        lane.failover.held = []
        for var request in held {
            request.failed = []
            statistics.resent += 1
            send(inTime(request))
        }
    }
}

extension PeerForwarder.Lane {
    /// The nodes of the route, and the members that it lacks.
    var candidates: [PeerNode] {
        guard let members = failover.cell?.members else { return nodes }
        return nodes + members.filter { member in !nodes.contains { $0.identity == member.identity } }
    }
}
