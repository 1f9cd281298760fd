import RetryControl
import SansIO

/// The oldest event of a FIFO subscriber keeps failing, and only later events of its own group could show that the target works.
///
/// They wait for as long as the retries of a bad event last. Then one of them is tried from time to time, right after the oldest has
/// failed again. If it succeeds, the events before it have had their retries. If the target is down, nothing is lost or reordered.
struct Deadlock {
    private static let interval: Duration = .seconds(900)
    /// How soon after the failure the later event must be tried, so that the target has hardly recovered in between.
    private static let promptness: Duration = .seconds(1)

    /// When the next later event is tried.
    private var due: Timestamp
    /// The sequence behind the later event that was tried last.
    private var next: UInt64 = 0
    private var failedAt: Timestamp = .zero

    init(since: Timestamp) { due = since + RetryPolicy().maximumEventAge }

    /// Notes a failure of the oldest event.
    mutating func noteFailure(at now: Timestamp) { failedAt = now }

    /// Whether a later event may be sent now.
    func isPrompt(at now: Timestamp) -> Bool { now - failedAt <= Self.promptness }

    /// Where to read a later event, if one is due. Unless one is found there, the next search begins at the position again.
    mutating func beginSearch(behind position: UInt64, now: Timestamp) -> UInt64? {
        guard now >= due, isPrompt(at: now) else { return nil }
        defer { (due, next) = (now + Self.interval, 0) }
        return max(next, position + 1)
    }

    mutating func noteTry(of sequence: UInt64) { next = sequence + 1 }
}
