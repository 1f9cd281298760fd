import SansIO

/// Collects a page of events in the order of time, from a scan that gives each minute in the order of arrival.
///
/// The earliest events of a minute are known only at its end. So a minute that one call cannot scan keeps the order of arrival.
struct SortedPage {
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

    /// The minute that is being scanned.
    private struct Minute {
        let number: Int64
        /// As many of its first arrivals as fit, with the capacity that is left behind them, and the place of the next one.
        var arrivals: [Hit] = []
        var capacity: Capacity
        var firstUnlisted: LogPosition?
        var latest: SortedPosition.Rank?
        var isSorted: Bool = true
        /// Includes the earliest events that fit. None from `ceiling` on does.
        var earliest: [Hit] = []
        var earliestBytes: Int = 0
        var ceiling: SortedPosition.Rank?
    }

    private(set) var hits: [Hit] = []
    /// Nil if no events follow.
    private(set) var next: SortedPosition?

    private let start: SortedPosition
    private let size: (Hit) -> Int
    private var capacity: Capacity
    private var minute: Minute?

    init(from start: SortedPosition, capacity: Capacity, size: @escaping (Hit) -> Int) {
        self.start = start
        self.capacity = capacity
        self.size = size
    }

    /// Returns false when the page is complete.
    mutating func take(_ hit: Hit) -> Bool {
        assert(next == nil, "a complete page takes nothing")
        let number: Int64 = hit.position.minute
        if let floor = floor(of: number), hit.rank <= floor { return true }
        if isInArrivalOrder(number) {
            if capacity.take(size(hit)) { hits.append(hit) } else { next = position(hit.position) }
            return next == nil
        }
        if minute?.number != number { closeMinute() }
        if next == nil, capacity.count == 0 { next = position(LogPosition(minute: number)) }
        guard next == nil else { return false }
        var open: Minute = minute.take() ?? Minute(number: number, capacity: capacity)
        add(hit, to: &open)
        minute = open
        return true
    }

    /// `stop` is where the scan has ended early. `firstMinute` is that of the first event that it has examined.
    mutating func finish(at stop: LogPosition?, firstMinute: Int64?) {
        if next == nil, minute?.number != stop?.minute { closeMinute() }
        guard next == nil, let stop else { return }
        if isInArrivalOrder(stop.minute) {
            next = position(stop)
        } else if stop.minute != firstMinute {
            // The next call has its whole budget for this minute.
            next = position(LogPosition(minute: stop.minute))
        } else {
            hits += minute?.arrivals ?? []
            next = position(minute?.firstUnlisted ?? stop)
        }
    }

    private func isInArrivalOrder(_ minute: Int64) -> Bool { minute == start.place.minute && start.place.index > 0 }

    private func floor(of minute: Int64) -> SortedPosition.Rank? { minute == start.place.minute ? start.floor : nil }

    private func position(_ place: LogPosition) -> SortedPosition {
        SortedPosition(place, floor: floor(of: place.minute))
    }

    private func add(_ hit: Hit, to open: inout Minute) {
        if let latest = open.latest, hit.rank < latest { open.isSorted = false }
        open.latest = hit.rank
        if open.firstUnlisted == nil {
            if open.capacity.take(size(hit)) { open.arrivals.append(hit) } else { open.firstUnlisted = hit.position }
        }
        if let ceiling = open.ceiling, ceiling < hit.rank { return }
        open.earliest.append(hit)
        open.earliestBytes += size(hit)
        if 2 * open.earliest.count > 3 * capacity.count || 2 * open.earliestBytes > 3 * capacity.bytes { trim(&open) }
    }

    /// Keeps the earliest events that fit.
    private func trim(_ open: inout Minute) {
        open.earliest.sort { $0.rank < $1.rank }
        var left: Capacity = capacity
        let count: Int = open.earliest.prefix { left.take(size($0)) }.count
        if count < open.earliest.count { open.ceiling = open.earliest[count].rank }
        open.earliest.removeLast(open.earliest.count - count)
        open.earliestBytes = capacity.bytes - left.bytes
    }

    private mutating func closeMinute() {
        guard var open = minute.take() else { return }
        guard let unlisted = open.firstUnlisted else {
            hits += open.arrivals.sorted { $0.rank < $1.rank }
            capacity = open.capacity
            return
        }
        if open.isSorted {
            // The further pages of this minute need not scan all of it.
            hits += open.arrivals
            next = position(unlisted)
        } else {
            trim(&open)
            hits += open.earliest
            let returned: SortedPosition.Rank? = open.earliest.last?.rank ?? floor(of: open.number)
            next = SortedPosition(LogPosition(minute: open.number), floor: returned)
        }
    }
}

extension LogSearch.Hit {
    fileprivate var rank: SortedPosition.Rank {
        SortedPosition.Rank(milliseconds: time.milliseconds, index: position.index)
    }
}
