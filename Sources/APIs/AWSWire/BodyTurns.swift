import DequeModule
import EventModel
import SansIO

/// The request bodies that wait to be hashed, decompressed or parsed. It belongs to one shard.
///
/// The work begins in a turn of the account, and an account has only a little of it on other threads at a time. So its flood fills
/// neither the shard nor the queue of those threads.
package final class BodyTurns {
    /// Anybody can name an account, so such requests do not wait in front of the proven ones (decision 21).
    package enum Sender: Hashable {
        case proven(AccountID)
        case claimed(AccountID)

        fileprivate var owner: WorkOwner {
            switch self {
            case .proven(let account), .claimed(let account): .account(account)
            }
        }
    }

    private final class Line {
        let owner: WorkOwner
        var jobs: Deque<() -> Void> = Deque()
        var running: Int = 0
        /// All jobs share one place among the account's other work.
        var hasPlace: Bool = false

        init(_ owner: WorkOwner) { self.owner = owner }

        var hasRoom: Bool { running < BodyTurns.maximumRunning }
    }

    /// The message for a request that may not wait.
    package static let excessText: String = "Too many requests of the account wait to be read. Try again in a moment."
    /// One job can run while the result of the other waits for its turn.
    private static let maximumRunning: Int = 2
    private static let maximumWaiting: Int = 10_000
    private static let workName: String = "request"

    private let clock: any ClockPort
    private var lines: [Sender: Line] = [:]

    init(clock: any ClockPort) { self.clock = clock }

    /// Runs `work` in a turn of a hosted account, and then `finish` with its result. If the client of `reply` leaves first, `onCancel`
    /// runs instead of whatever has not begun.
    ///
    /// - Returns: false if too many requests wait; nothing runs then.
    package func run<Value>(
        for sender: Sender,
        _ reply: any HTTPReply,
        onCancel: @escaping () -> Void = {},
        work: @escaping (_ end: @escaping (Value) -> Void) -> Void,
        then finish: @escaping (Value) -> Void
    ) -> Bool {
        let line: Line = line(of: sender)
        guard line.jobs.count < Self.maximumWaiting else { return false }
        var isGone: Bool = false
        reply.onCancel = {
            isGone = true
            onCancel()
        }
        add(to: line) { [weak self, unowned line] in
            guard !isGone else { return }
            line.running += 1
            work { [line] value in
                assert(line.running > 0, "the work has ended twice")
                line.running -= 1
                self?.askForTurn(line)
                guard !isGone else { return }
                reply.onCancel = nil
                finish(value)
            }
        }
        return true
    }

    private func line(of sender: Sender) -> Line {
        if let line = lines[sender] { return line }
        let line: Line = Line(sender.owner)
        lines[sender] = line
        return line
    }

    private func add(to line: Line, _ job: @escaping () -> Void) {
        if line.jobs.isEmpty, line.hasRoom, clock.turns.mayRun(line.owner) {
            return clock.turns.run(for: line.owner, as: Self.workName, job)
        }
        line.jobs.append(job)
        askForTurn(line)
    }

    private func askForTurn(_ line: Line) {
        guard !line.hasPlace, !line.jobs.isEmpty, line.hasRoom else { return }
        line.hasPlace = true
        clock.yield(for: line.owner, as: Self.workName) { [weak self] in self?.runJobs(of: line) }
    }

    private func runJobs(of line: Line) {
        assert(line.hasPlace)
        while line.hasRoom, let job = line.jobs.popFirst() {
            job()
            guard clock.turns.hasTimeLeft else { break }
        }
        // The line stays, but not the memory of its longest backlog.
        if line.jobs.isEmpty { line.jobs = Deque() }
        line.hasPlace = false
        askForTurn(line)
    }
}
