import Synchronization

/// How far the log is written and on disk: the only state that the thread that synchronises shares with the log's own.
final class LogProgress: Sendable {
    struct State {
        /// Files with bytes that may not be on disk.
        var unsynchronised: [UInt32] = []
        var written: LogPosition
        var synchronised: LogPosition
        /// The failure of a synchronisation. What was written before it may be lost, and no later one would tell.
        var failure: LogError?
    }

    private let state: Mutex<State>
    /// Held while files are synchronised. Contains the number of synchronisations.
    private let turn: Mutex<UInt64>

    init(synchronised: LogPosition, turn: UInt64) {
        state = Mutex(State(written: synchronised, synchronised: synchronised))
        self.turn = Mutex(turn)
    }

    /// Everything before this position is on disk.
    func synchronised() throws(LogError) -> LogPosition {
        let (position, failure) = state.withLock { ($0.synchronised, $0.failure) }
        if let failure { throw failure }
        return position
    }

    /// Notes that a file was written up to a position.
    func wrote(upTo position: LogPosition) {
        state.withLock {
            $0.written = position
            if $0.unsynchronised.last != position.file { $0.unsynchronised.append(position.file) }
        }
    }

    /// Puts on disk what was written before the call.
    func synchronise(_ files: any LogFilePort) throws(LogError) {
        try turn.withLock { (turn) throws(LogError) in
            let begun = state.withLock { state in
                defer { state.unsynchronised = [] }
                return state
            }
            if let failure = begun.failure { throw failure }
            guard !begun.unsynchronised.isEmpty else { return }
            do throws(LogError) {
                for file in begun.unsynchronised { try files.synchronise(LogFormat.fileName(file)) }
            } catch {
                state.withLock { $0.failure = error }
                // The system may keep in memory what it could not write, and would show it after a start as if it were on disk.
                for file in begun.unsynchronised {
                    let isOlder = file == begun.synchronised.file
                    try? files.truncate(LogFormat.fileName(file), to: isOlder ? begun.synchronised.offset : 0)
                }
                throw error
            }
            state.withLock { $0.synchronised = begun.written }
            turn += 1
            // It only helps to find damage, so a failure does no harm.
            try? LogMark(turn: turn, synchronised: begun.written).write(files)
        }
    }

    /// Continues at a new place, after a synchronisation that is under way.
    func reset(to position: LogPosition) {
        turn.withLock { _ in
            state.withLock {
                $0.unsynchronised = []
                ($0.written, $0.synchronised) = (position, position)
            }
        }
    }
}
