import SansIO

/// Work that brings something in line with a goal, and is repeated until it succeeds. One attempt runs at a time.
final class Chore {
    typealias Completion = ((any Error)?) -> Void

    /// Why the last attempt has failed.
    private(set) var problem: String?

    private let clock: any ClockPort
    private let period: Duration?
    private let work: (@escaping Completion) -> Void
    /// Those who wait for the next attempt.
    private var waiting: [Completion] = []
    private var isRunning: Bool = false
    private var isStopped: Bool = false
    private var timer: TimerToken?
    private var pause: Duration = Chore.firstPause

    private static let firstPause: Duration = .milliseconds(500)
    private static let longestPause: Duration = .seconds(120)
    /// A failover or a restart of the issuing cell ends before the pauses have grown to this.
    private static let lastingPause: Duration = .seconds(30)

    /// With a `period`, it also runs that long after each success.
    init(clock: any ClockPort, period: Duration? = nil, work: @escaping (@escaping Completion) -> Void) {
        self.clock = clock
        self.period = period
        self.work = work
    }

    var isDone: Bool { !isRunning && problem == nil }

    /// The problem, once an operator should hear of it.
    var lastingProblem: String? { pause >= Self.lastingPause ? problem : nil }

    /// Completes with the result of an attempt that begins after this call.
    func run(completion: @escaping Completion = { _ in }) {
        guard !isStopped else { return completion(RecoveryFailure("the node is stopping")) }
        waiting.append(completion)
        if !isRunning { attempt() }
    }

    func stop() {
        isStopped = true
        cancelTimer()
    }

    private func cancelTimer() {
        if let timer { clock.cancel(timer) }
        timer = nil
    }

    private func attempt() {
        assert(!isRunning, "one attempt runs at a time")
        cancelTimer()
        isRunning = true
        let callers: [Completion] = waiting
        waiting = []
        work { [self] error in
            isRunning = false
            problem = error.map { "\($0)" }
            schedule(after: error == nil ? period : pause)
            pause = error == nil ? Self.firstPause : min(pause * 2, Self.longestPause)
            for caller in callers { caller(error) }
            guard !isRunning, !waiting.isEmpty else { return }
            let later: [Completion] = waiting
            waiting = []
            run { error in for caller in later { caller(error) } }
        }
    }

    private func schedule(after delay: Duration?) {
        guard let delay, !isStopped else { return }
        timer = clock.schedule(after: delay, for: .node) { [weak self] in
            self?.timer = nil
            self?.run()
        }
    }
}
