import SansIO

/// Chooses the member through which a client of the API talks to a cell, and leaves one that no longer reaches the leader.
///
/// Any member will do, because standbys relay requests. A ping takes the same way, so its response proves the whole path. When a
/// request fails or a ping is late, all candidates are pinged until one responds. The member in use wins a close race.
public final class MemberSelector<Member: Equatable> {
    /// Pings a member, and completes on a later turn with whether the cell responded.
    public typealias Ping = (Member, @escaping (Bool) -> Void) -> Void

    /// The member in use.
    public private(set) var current: Member
    /// The members to choose from.
    public var candidates: [Member]
    /// Whether the member in use is pinged every second. A long poll does not notice that its member is cut off.
    public var isMonitoring: Bool = false {
        didSet { if isMonitoring != oldValue, rounds == 0 { monitor() } }
    }
    /// Called before each round of a search, to bring the candidates up to date.
    public var onSearch: () -> Void = {}
    /// Called when another member is chosen, or when the one in use responds again after an outage.
    public var onRecovery: () -> Void = {}

    private let clock: any ClockPort
    private let ping: Ping
    private var timer: TimerToken?
    /// The rounds of the present search; 0 without one.
    private var rounds: Int = 0
    /// Changes with each choice, which voids the pings before it.
    private var epoch: UInt64 = 0

    private static var interval: Duration { .seconds(1) }
    private static var headStart: Duration { .milliseconds(200) }

    /// Creates a selector that uses a member until there is a reason to search.
    public init(_ member: Member, clock: any ClockPort, ping: @escaping Ping) {
        (current, candidates, self.clock, self.ping) = (member, [member], clock, ping)
    }

    /// Looks for a member that responds, unless a search is under way.
    public func search() {
        if rounds == 0 { beginRound() }
    }

    private func beginRound() {
        rounds += 1
        onSearch()
        for member in candidates { check(member) }
        // An outage that outlasts a failover needs no haste.
        schedule(after: rounds < 20 ? .milliseconds(500) : .seconds(2)) { $0.beginRound() }
    }

    private func check(_ member: Member) {
        ping(member) { [weak self, epoch] hasResponded in
            guard let self, epoch == self.epoch else { return }
            guard hasResponded else { return search() }
            guard member != current, candidates.contains(current) else { return choose(member) }
            _ = clock.schedule(after: Self.headStart, for: .node) { [weak self] in
                if self?.epoch == epoch { self?.choose(member) }
            }
        }
    }

    private func choose(_ member: Member) {
        let isRecovery = member != current || rounds > 1
        (current, rounds) = (member, 0)
        epoch += 1
        monitor()
        if isRecovery { onRecovery() }
    }

    private func monitor() {
        schedule(after: Self.interval) { selector in
            guard selector.isMonitoring else { return }
            selector.check(selector.current)
            selector.schedule(after: Self.interval) { $0.search() }
        }
    }

    private func schedule(after delay: Duration, _ action: @escaping (MemberSelector) -> Void) {
        if let timer { clock.cancel(timer) }
        timer = clock.schedule(after: delay, for: .node) { [weak self] in self.map(action) }
    }
}
