/// Lets the pauses of floods take a quarter of the time at most. Times are in milliseconds of uptime.
struct PauseBudget {
    private static let period: Int64 = 4

    /// When floods have run long enough to make up for all pauses.
    private var repaidAt = Int64.min
    /// When the latest pause ended. Time in which several floods pause counts once.
    private var countedUntil = Int64.min

    /// Whether less time than `credit` is not made up for.
    func allowsPause(at now: Int64, credit: Int64) -> Bool { repaidAt < now + credit }

    mutating func notePause(from began: Int64, to end: Int64) {
        let start = max(began, countedUntil)
        guard end > start else { return }
        repaidAt = max(repaidAt, start) + Self.period * (end - start)
        countedUntil = end
    }
}
