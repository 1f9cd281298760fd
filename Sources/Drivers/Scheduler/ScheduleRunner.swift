import EventModel
import SansIO

/// One time of a schedule that has come.
public struct Occurrence: Sendable, Equatable {
    /// The schedule.
    public var address: ScheduleAddress
    /// The schedule as it was when the time came.
    public var schedule: Schedule
    /// The time that the expression gives, by the wall clock. A flexible window does not change it.
    public var time: Timestamp
    /// Names this occurrence: 16 lower-case letters and digits. It is the same however often the occurrence is attempted.
    public var id: String
    /// How much later than planned the occurrence happens, because the node was down or its clock was set; nil if it is on
    /// time.
    public var delay: Duration?
    /// Whether it replaces a letter. It needs no storage then, and a full disk takes it.
    package var isRedrive: Bool = false

    /// Creates an occurrence.
    public init(address: ScheduleAddress, schedule: Schedule, time: Timestamp, id: String, delay: Duration? = nil) {
        self.address = address
        self.schedule = schedule
        self.time = time
        self.id = id
        self.delay = delay
    }
}

/// What became of an occurrence.
public enum OccurrenceOutcome: Sendable, Equatable {
    /// It is durable, and its deliveries begin after the release.
    case taken
    /// Nothing can take it now; the driver tries again soon.
    case later(String)
    /// It can never be taken; the text says why.
    case refused(String)
}

/// Makes the occurrences of schedules happen.
public protocol ScheduleRunner: AnyObject {
    /// Makes occurrences durable.
    ///
    /// The driver then notes durably that they have happened, and calls `release` once, which begins their deliveries. A crash
    /// in between leaves records that were not resolved. The next start tells the driver their ids, so nothing is repeated.
    ///
    /// - Parameters:
    ///   - occurrences: the occurrences, at most a few hundred.
    ///   - completion: receives an outcome for each, in order, and `release`.
    func run(
        _ occurrences: [Occurrence],
        completion: @escaping (_ outcomes: [OccurrenceOutcome], _ release: @escaping () -> Void) -> Void
    )

    /// Makes a durable record of gaps, before the occurrences behind them run. A crash can repeat that.
    ///
    /// - Parameters:
    ///   - missed: the gaps, at most a few hundred.
    ///   - completion: receives for each, in order, whether it is done with. The driver tries the others again soon.
    func keep(_ missed: [MissedOccurrences], completion: @escaping ([Bool]) -> Void)

    /// Whether the schedules of an account stand still, because it is moving or because another cell hosts it.
    func isPaused(_ account: AccountID) -> Bool
}
