import SansIO

/// Takes a member of a group off the shared ports while its cell has no leader, or it is revoked, as in a removed cell. It would
/// otherwise get its part of the machine's connections, and fail the tenants of cells that work. Belongs to the shard.
final class SharedPortWatch {
    private let clock: any ClockPort
    private let hasLeader: () -> Bool
    private let isRevoked: () -> Bool
    private let withdraw: (Bool) -> Void
    private var secondsWithoutLeader: Int = 0

    /// Longer than an election, and shorter than a request waits for a leader.
    private static let patienceSeconds: Int = 5

    /// `withdraw` is told each second whether the member should be off the ports. The timer keeps the watch alive.
    init(
        clock: any ClockPort,
        hasLeader: @escaping () -> Bool,
        isRevoked: @escaping () -> Bool,
        withdraw: @escaping (Bool) -> Void
    ) {
        self.isRevoked = isRevoked
        self.clock = clock
        self.hasLeader = hasLeader
        self.withdraw = withdraw
    }

    func start() {
        _ = clock.schedule(after: .seconds(1), for: .node) { [self] in
            secondsWithoutLeader = hasLeader() ? 0 : secondsWithoutLeader + 1
            withdraw(secondsWithoutLeader > Self.patienceSeconds || isRevoked())
            start()
        }
    }
}
