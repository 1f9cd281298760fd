import SansIO

/// The times of a schedule that have happened, as stretches without a gap between them.
///
/// Most schedules have one stretch. Another one begins where times were passed over, because the node was down or the clock
/// jumped ahead. If the clock is set back into the gap, these times happen when they come, and no others.
struct HappenedTimes: Sendable, Equatable {
    /// The positions of a first and a last time; all times between them have happened as well.
    struct Stretch: Sendable, Equatable {
        var first: Int64
        var last: Int64
    }

    /// In ascending order.
    var stretches: [Stretch] = []
    private static let mostStretches = 16
    /// Gaps this far in the past are forgotten.
    private static let memory: Int64 = 7 * 86_400_000

    var isEmpty: Bool { stretches.isEmpty }

    /// The stretch that contains a position.
    func stretch(at position: Int64) -> Stretch? {
        stretches.last { $0.first <= position }.flatMap { position <= $0.last ? $0 : nil }
    }

    /// Whether times between two positions were passed over.
    func hasGap(after position: Int64, until end: Int64) -> Bool {
        stretches.dropFirst().contains { $0.first > position && $0.first <= end }
    }

    mutating func insert(_ time: Timestamp, of times: ScheduleTimes) {
        let position = times.position(of: time)
        guard stretch(at: position) == nil else { return }
        let place = stretches.firstIndex { $0.first > position } ?? stretches.count
        stretches.insert(Stretch(first: position, last: position), at: place)
        join(place, times)
        if place > 0 { join(place - 1, times) }
        while stretches.count > 1, stretches[1].first < position - Self.memory { closeGap(behind: 0) }
        while stretches.count > Self.mostStretches { closeGap(behind: shortestGap) }
    }

    /// Joins a stretch with the next one if there is no time between them.
    private mutating func join(_ index: Int, _ times: ScheduleTimes) {
        guard index + 1 < stretches.count, let last = times.moment(at: stretches[index].last),
            let next = times.next(after: last), times.position(of: next) >= stretches[index + 1].first
        else { return }
        closeGap(behind: index)
    }

    private mutating func closeGap(behind index: Int) {
        stretches[index].last = stretches[index + 1].last
        stretches.remove(at: index + 1)
    }

    /// The index of the stretch before the shortest gap.
    private var shortestGap: Int {
        let gaps = zip(stretches, stretches.dropFirst()).map { $1.first - $0.last }
        return gaps.indices.min { gaps[$0] < gaps[$1] } ?? 0
    }
}
