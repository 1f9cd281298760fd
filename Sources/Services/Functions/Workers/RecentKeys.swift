import SansIO

/// Keys that are remembered for a while, and at most a number of them. The oldest are forgotten first.
struct RecentKeys<Key: Hashable> {
    private let lifetime: Duration
    private let limit: Int
    private var times: [Key: Timestamp] = [:]
    /// The keys in the order of their times. Some were removed since, or added again.
    private var order: [(key: Key, time: Timestamp)] = []
    /// The place of the oldest; those before are forgotten.
    private var first = 0

    init(lifetime: Duration, limit: Int) {
        self.lifetime = lifetime
        self.limit = limit
    }

    var count: Int { times.count }

    func contains(_ key: Key, now: Timestamp) -> Bool { times[key].map { now - $0 < lifetime } ?? false }

    /// Remembers a key; false if it is known already.
    mutating func insert(_ key: Key, now: Timestamp) -> Bool {
        trim(now: now)
        guard times[key] == nil else { return false }
        while times.count >= limit { forgetFirst() }
        times[key] = now
        order.append((key, now))
        // What was removed would otherwise stay here for its whole life.
        if order.count > 2 * times.count + 16 {
            order = order[first...].filter { times[$0.key] == $0.time }
            first = 0
        }
        return true
    }

    mutating func remove(_ key: Key) { times[key] = nil }

    /// Forgets what is too old.
    mutating func trim(now: Timestamp) {
        while first < order.count, now - order[first].time >= lifetime { forgetFirst() }
    }

    private mutating func forgetFirst() {
        let (key, time) = order[first]
        if times[key] == time { times[key] = nil }
        first += 1
    }
}
