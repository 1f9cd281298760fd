import Router
import SansIO

/// One function with its workers, and with the invocations that wait or run.
final class FunctionLine {
    struct Waiting {
        var invocation: Invocation
        var since: Timestamp
        var clearance: Clearance?
        var completion: (InvocationOutcome) -> Void
    }

    struct Idle {
        var number: UInt64
        var request: WorkerRequest
        var until: Timestamp
        var answer: (Invocation?) -> Void
    }

    struct Running {
        var invocation: Invocation
        var since: Timestamp
        /// When the worker counts as lost.
        var limit: Timestamp
        var completion: (InvocationOutcome) -> Void
    }

    let function: FunctionAddress
    /// What the functions of the account use.
    let use: FunctionUse
    /// The workers without an invocation; the one that has waited longest is the first.
    var idle: [Idle] = []
    /// What each worker runs.
    var running: [TextKey: Running] = [:]
    /// Bytes of the invocations that wait or run.
    private(set) var bytes = 0
    /// When a worker was heard of.
    var heardOf: Timestamp
    /// The time limit and the handler that a worker stated last.
    var stated: (timeout: Duration, handler: String?)?
    private var waiting: [Waiting?] = []
    /// The place of the first one that waits; those before have gone.
    private var first = 0

    init(_ function: FunctionAddress, _ use: FunctionUse, now: Timestamp) {
        self.function = function
        self.use = use
        heardOf = now
    }

    var waitingCount: Int { waiting.count - first }
    var oldest: Timestamp? { first < waiting.count ? waiting[first]?.since : nil }

    func append(_ one: Waiting) { waiting.append(one) }

    func takeOldest() -> Waiting? {
        guard first < waiting.count else { return nil }
        let one = waiting[first]
        waiting[first] = nil
        first += 1
        if first * 2 > waiting.count {
            waiting.removeFirst(first)
            first = 0
        }
        return one
    }

    /// Counts the bytes of an invocation that comes, or, if they are negative, of one that goes.
    func count(_ change: Int) {
        bytes += change
        use.count(change)
    }

    func isServed(now: Timestamp, patience: Duration) -> Bool {
        if !idle.isEmpty || !running.isEmpty { return true }
        // After the clock was set back, a worker that was heard of later does not count.
        return heardOf <= now && now - heardOf < patience
    }
}

/// What the functions of an account use, or those of all accounts.
final class FunctionUse {
    /// Bytes of invocations.
    private(set) var bytes = 0
    /// Workers that wait or run.
    var workers = 0
    /// Functions with a ``FunctionLine``.
    var functions = 0
    private let whole: FunctionUse?

    /// `whole` is what all accounts use together.
    init(of whole: FunctionUse? = nil) { self.whole = whole }

    func count(_ change: Int) {
        bytes += change
        whole?.count(change)
    }
}
