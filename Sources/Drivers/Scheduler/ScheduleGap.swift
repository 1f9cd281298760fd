import SansIO

/// Missed times of a schedule that do not happen.
public struct ScheduleGap: Sendable, Equatable {
    /// The `ERROR_CODE` of its letter.
    package static let code: String = "MISSED_OCCURRENCES"
    /// Bounds the work of counting. A step covers any period of a rate, or an hour of a cron expression.
    static let mostSteps: Int = 1_000

    /// The first of the times.
    public var first: Timestamp
    /// The last of them.
    public var last: Timestamp
    /// How many they are.
    public var count: Int
    /// Whether there are more than ``count``.
    public var isCut: Bool = false

    /// Both gaps as one.
    func following(_ earlier: ScheduleGap?) -> ScheduleGap {
        guard let earlier else { return self }
        return ScheduleGap(
            first: earlier.first,
            last: last,
            count: earlier.count + count,
            isCut: earlier.isCut || isCut
        )
    }
}

/// A gap, with the occurrence that stands for it.
public struct MissedOccurrences: Sendable, Equatable {
    /// The times that do not happen.
    public var gap: ScheduleGap
    /// The occurrence of the gap's last time.
    public var last: Occurrence
}
