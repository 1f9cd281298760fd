/// How callers share something limited, so that one whose requests hang leaves room for the others.
enum FairShare {
    /// Whether a caller may use more. Each has half of what the others leave of the limit, and always something. The total is what
    /// all callers use, this one included.
    static func allows(_ more: Int = 1, beside own: Int, ofTotal total: Int, limit: Int) -> Bool {
        own == 0 || own + more <= (limit - (total - own)) / 2
    }
}

/// How much each account uses of something limited.
struct AccountShares {
    private var used: [UInt64: Int] = [:]
    private(set) var total = 0

    func count(of account: UInt64) -> Int { used[account] ?? 0 }

    /// Whether an account may use one more.
    func allows(_ account: UInt64, limit: Int) -> Bool {
        FairShare.allows(beside: count(of: account), ofTotal: total, limit: limit)
    }

    mutating func take(_ account: UInt64) {
        used[account, default: 0] += 1
        total += 1
    }

    mutating func give(_ account: UInt64) {
        guard let count = used[account] else { return }
        used[account] = count > 1 ? count - 1 : nil
        total -= 1
    }
}

/// What each caller of an account uses of a ``ConnectionPool``.
struct CallerShares {
    struct Use {
        /// Requests without an answer.
        var requests = 0
        /// Those of them that a connection has taken.
        var started = 0
        /// The bytes of their bodies.
        var bytes = 0
    }

    /// The caller whose use changed last. Mostly it is the next one, too.
    private var latest: (caller: UInt64, use: Use) = (0, Use())
    /// The others with requests.
    private var others: [UInt64: Use] = [:]
    /// The requests of all callers that a connection has taken.
    private(set) var started = 0
    /// The callers with such requests.
    private var served = 0

    /// The callers with requests.
    var count: Int { others.count + (latest.use.requests > 0 ? 1 : 0) }

    /// Whether a caller has requests, and no connection has taken one of them.
    var hasUnserved: Bool { served < count }

    func use(of caller: UInt64) -> Use { caller == latest.caller ? latest.use : others[caller] ?? Use() }

    /// Makes a caller the latest one, so that its use can change.
    private mutating func choose(_ caller: UInt64) {
        guard caller != latest.caller else { return }
        if latest.use.requests > 0 { others[latest.caller] = latest.use }
        latest = (caller, others.removeValue(forKey: caller) ?? Use())
    }

    mutating func add(_ caller: UInt64, bytes: Int) {
        choose(caller)
        latest.use.requests += 1
        latest.use.bytes += bytes
    }

    /// A connection takes a request.
    mutating func start(_ caller: UInt64) {
        choose(caller)
        latest.use.started += 1
        started += 1
        if latest.use.started == 1 { served += 1 }
    }

    /// A connection is done with a request, or did not take it after all.
    mutating func stop(_ caller: UInt64) {
        choose(caller)
        guard latest.use.started > 0 else { return }
        latest.use.started -= 1
        started -= 1
        if latest.use.started == 0 { served -= 1 }
    }

    /// Removes a request that no connection has.
    mutating func remove(_ caller: UInt64, bytes: Int) {
        choose(caller)
        guard latest.use.requests > 0 else { return }
        latest.use.requests -= 1
        latest.use.bytes -= bytes
    }
}
