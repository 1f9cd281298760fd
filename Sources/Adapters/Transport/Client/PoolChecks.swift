/// When the deadlines of each pool must be checked next. Times are monotonic nanoseconds.
///
/// To check a pool takes a microsecond, mostly for reading its memory. With thousands of hosts, a check of all would delay every request
/// on the loop by milliseconds. The times are in one array, so a sweep reads nothing else of the pools that are not due.
struct PoolChecks {
    /// The time of a pool that has nothing to check.
    static let never = UInt64.max

    private var pools: [ConnectionPool] = []
    private var times: [UInt64] = []

    /// Whether no pool has anything to check.
    var isEmpty: Bool { times.allSatisfy { $0 == Self.never } }

    /// Adds a pool that has nothing to check yet.
    mutating func add(_ pool: ConnectionPool) {
        pool.placeInChecks = pools.count
        pools.append(pool)
        times.append(Self.never)
    }

    mutating func removeAll(where isRemoved: (ConnectionPool) -> Bool) {
        let former = self
        self = PoolChecks()
        for (pool, time) in zip(former.pools, former.times) {
            pool.placeInChecks = nil
            guard !isRemoved(pool) else { continue }
            add(pool)
            set(time, for: pool)
        }
    }

    /// Does nothing for a pool that was removed.
    mutating func set(_ time: UInt64, for pool: ConnectionPool) {
        if let place = pool.placeInChecks { times[place] = time }
    }

    func due(at now: UInt64) -> [ConnectionPool] {
        times.indices.compactMap { times[$0] <= now ? pools[$0] : nil }
    }
}
