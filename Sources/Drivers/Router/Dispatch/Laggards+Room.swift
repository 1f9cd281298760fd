import Accounting
import Delivery
import EventModel
import SansIO
import StorePorts

/// Makes room at the cost of the subscribers that lag: the largest backlogs shrink to a common size.
extension Laggards {
    /// What was decided about a shortage. Calls that follow within ``reliefTime`` rely on it.
    struct Relief {
        let time: Timestamp
        /// The bytes of the backlogs that may give way.
        let available: Int
        /// The bytes that are being evicted.
        let freed: Int
    }

    private static let reliefTime: Duration = .milliseconds(100)
    /// Evicted beyond a shortage, so that not every event causes one.
    private static let maximumMargin: Int = 1 << 20
    /// How far an account may exceed its limit while backlogs are being evicted, but at most by that limit.
    private static let maximumOverdraft: Int = 64 << 20
    /// With less free space, the store is about to refuse everything.
    private static let diskReserve: Int = 32 << 20

    /// Begins to evict what an account lacks. Returns whether it may store more meanwhile.
    func makeRoom(_ shortage: StorageShortage) -> Bool {
        guard let parties = yielding[shortage.account], !context.isPaused(shortage.account) else { return false }
        let mayOverdraw: Bool = shortage.bytes <= min(shortage.limit, Self.maximumOverdraft)
        let now: Timestamp = context.clock.now
        if let relief = reliefs[shortage.account], now - relief.time < Self.reliefTime {
            if shortage.bytes > relief.available { return false }
            if shortage.bytes <= relief.freed { return mayOverdraw }
        }
        let groups: [[UInt64]] = parties.sorted { $0.key < $1.key }.map { $0.value }
        let available: Int = groups.reduce(0) { $0 + bytes(of: $1) }
        // Evictions that leave the account refused would be losses without a gain.
        let helps: Bool = available >= shortage.bytes
        let margin: Int = min(Self.maximumMargin, shortage.limit / 16, (available - shortage.bytes) / 2)
        let freed: Int = helps ? shortage.bytes + margin : 0
        reliefs[shortage.account] = Relief(time: now, available: available, freed: freed)
        if helps { free(freed, among: groups) }
        return helps && mayOverdraw
    }

    /// An account that is alone has no share, and may fill the disk. Small backlogs stay, because they are not the cause.
    func relieveDisk() {
        guard !yielding.isEmpty, let freeBytes = context.ledger.freeBytes, freeBytes < Self.diskReserve else { return }
        let groups: [[UInt64]] = yielding.values.joined().sorted { $0.key < $1.key }.map { $0.value }
        let available: Int = groups.reduce(0) { $0 + bytes(of: $1) } - Self.diskReserve / 2
        if available > 0 { free(min(available, Self.diskReserve - freeBytes), among: groups) }
    }

    private func bytes(of keys: [UInt64]) -> Int {
        keys.reduce(0) { $0 + Int(targets.delivery.backlog(of: $1).bytes) }
    }

    /// `groups` has the targets of each subscriber.
    private func free(_ wanted: Int, among groups: [[UInt64]]) {
        let totals: [Int] = groups.map(bytes(of:))
        let share: Int = Self.level(of: totals, freeing: wanted)
        for (keys, total) in zip(groups, totals) where total > share {
            let sizes: [Int] = keys.map { bytes(of: [$0]) }
            let level: Int = Self.level(of: sizes, freeing: total - share)
            for (key, size) in zip(keys, sizes) where size > level {
                limits[key] = Limit(bytes: UInt64(level), since: context.clock.now)
                targets.delivery.applyLimits(to: key)
            }
        }
    }

    /// The greatest size to which the larger ones must shrink to free so many bytes.
    package static func level(of sizes: [Int], freeing wanted: Int) -> Int {
        assert(wanted >= 0 && wanted <= sizes.reduce(0, +), "only what is there can be freed")
        let descending: [Int] = sizes.sorted(by: >)
        var sum: Int = 0
        for (index, size) in descending.enumerated() {
            sum += size
            let next: Int = index + 1 < descending.count ? descending[index + 1] : 0
            if sum - wanted >= next * (index + 1) { return (sum - wanted) / (index + 1) }
        }
        return 0
    }
}
