import EventModel
import SansIO

/// A standby's copy of its leader's routes, which it renews each second. A stale route costs only a hop, because a cell declines the
/// accounts that it does not serve.
package final class StandbyRoutes: GatewayDirectory {
    /// Nil while no leader is known, and while this member leads.
    package var leader: PeerAddress?
    /// Whether this member is a gateway.
    package var isEnabled: Bool = false {
        didSet { if isEnabled != oldValue { tick() } }
    }
    /// Only the leader looks for legacy keys, and for accounts without a route.
    package let coreCells: [GatewayRoute] = []
    package let edgeCells: [GatewayRoute] = []
    package let absences: Absences = Absences()

    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private var table: RouteTable?
    private var expiresAt: Int64 = .min
    /// The member whose response is outstanding.
    private var asked: PeerAddress?
    private var timer: TimerToken?

    private static let interval: Duration = .seconds(1)
    private static let timeout: Duration = .seconds(5)
    /// A standby hears of revocations through its leader, so it must not relay for long without one.
    private static let lifetime: Duration = .seconds(900)

    package init(links: any PeerLinkPort, clock: any ClockPort) {
        self.links = links
        self.clock = clock
    }

    package func route(to account: AccountID) -> GatewayRoute? { table?.routes[account] }

    package func isFormerRoute(to account: AccountID) -> Bool { false }

    /// Whether a standby relays at all.
    package var hasTable: Bool { table != nil }

    /// Whether the requests of an account must go to this cell's leader.
    package func needsLeader(_ account: AccountID) -> Bool { table?.leadersAccounts.contains(account) ?? true }

    package func forget() { table = nil }

    private func tick() {
        if let running: TimerToken = timer.take() { clock.cancel(running) }
        guard isEnabled else { return forget() }
        if clock.uptime.milliseconds >= expiresAt { forget() }
        timer = clock.schedule(after: Self.interval, for: .node) { [weak self] in
            self?.timer = nil
            self?.tick()
        }
        guard let leader, asked != leader else { return }
        asked = leader
        links.exchange(table?.version ?? [], path: RoutePublisher.path, with: leader, timeout: Self.timeout) {
            [weak self] result in
            self?.take(result, from: leader)
        }
    }

    private func take(_ result: Result<PeerReply, PeerLinkError>, from member: PeerAddress) {
        if asked == member { asked = nil }
        // The table outlasts a leader that is gone or does not serve yet.
        guard isEnabled, member == leader, case .success(let reply) = result, reply.status != 503 else { return }
        expiresAt = clock.uptime.milliseconds + Self.lifetime.milliseconds
        switch reply.status {
        case 200: table = RouteTable(decoding: reply.body)
        case 204: break
        // The leader is no gateway, or has removed this member.
        default: forget()
        }
    }
}
