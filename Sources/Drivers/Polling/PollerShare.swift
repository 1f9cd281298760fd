import DequeModule
import SansIO

/// Bounds what all pollers of one account hold in memory and ask of the store. Pollers take turns at the limit.
final class PollerShare {
    private static let accountBytes: Int = 64 << 20
    private static let nodeBytes: Int = 256 << 20
    private static let maximumReceives: Int = 8

    let environment: PollerEnvironment
    /// Gives each message a budget for its filters.
    let work: WorkMeter
    /// Receives in progress from queues of this cell.
    var receives: Int = 0
    var batches: Int = 0
    var bytes: Int = 0 {
        didSet { environment.heldBytes += bytes - oldValue }
    }
    private var waiting: Deque<() -> Void> = Deque()
    private var isResuming: Bool = false

    init(_ environment: PollerEnvironment, work: WorkMeter) { (self.environment, self.work) = (environment, work) }

    /// An account may hold as much as it leaves to the others, and may always receive if it holds nothing.
    private var byteLimit: Int { max(1, min(Self.accountBytes, Self.nodeBytes - environment.heldBytes)) }
    private var hasRoom: Bool { receives < Self.maximumReceives && bytes < byteLimit }

    var admitsReceive: Bool { hasRoom && (isResuming || waiting.count == 0) }
    /// Whether batches should start without waiting for their windows.
    var isShortOfMemory: Bool { bytes > byteLimit / 2 }

    func wait(_ resume: @escaping () -> Void) { waiting.append(resume) }

    func resumeWaiting() {
        guard !isResuming else { return }
        isResuming = true
        while hasRoom, let resume = waiting.popFirst() { resume() }
        isResuming = false
    }
}
