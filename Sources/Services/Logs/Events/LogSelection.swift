/// Keeps the first events of a scan that fit into a page, in whichever order they arrive.
struct LogSelection {
    typealias Hit = LogSearch.Hit

    /// What a page can still take.
    struct Capacity {
        var count: Int
        var bytes: Int
        /// An empty page takes an event of any size.
        var isEmpty: Bool = true

        mutating func take(_ size: Int) -> Bool {
            guard count > 0, isEmpty || size <= bytes else { return false }
            count -= 1
            bytes -= size
            isEmpty = false
            return true
        }
    }

    private let isForward: Bool
    private let capacity: Capacity
    private var bytes: Int = 0
    /// Sorted after ``trim()``.
    private(set) var hits: [Hit] = []
    /// The first event that does not fit.
    private(set) var ceiling: LogRank?
    /// The earliest arrival that was left out.
    private(set) var firstLeftOut: LogPosition?

    init(isForward: Bool, capacity: Capacity) {
        self.isForward = isForward
        self.capacity = capacity
    }

    /// Whether an event is known not to fit, which saves decoding and matching it.
    mutating func leavesOut(_ rank: LogRank, at place: LogPosition) -> Bool {
        guard let ceiling, precedes(ceiling, rank) else { return false }
        leaveOut(place)
        return true
    }

    mutating func add(_ hit: Hit) {
        hits.append(hit)
        bytes += hit.size
        if 2 * hits.count > 3 * capacity.count || 2 * bytes > 3 * capacity.bytes { trim() }
    }

    /// Keeps the events that fit, and returns the capacity that is left.
    @discardableResult mutating func trim() -> Capacity {
        let isForward: Bool = isForward
        hits.sort { isForward ? $0.rank < $1.rank : $1.rank < $0.rank }
        var left: Capacity = capacity
        let count: Int = hits.prefix { left.take($0.size) }.count
        if count < hits.count { ceiling = hits[count].rank }
        for index in count..<hits.count { leaveOut(hits[index].position) }
        hits.removeLast(hits.count - count)
        bytes = capacity.bytes - left.bytes
        return left
    }

    private func precedes(_ left: LogRank, _ right: LogRank) -> Bool { isForward ? left < right : right < left }

    private mutating func leaveOut(_ place: LogPosition) {
        if firstLeftOut.map(place.isBefore) ?? true { firstLeftOut = place }
    }
}
