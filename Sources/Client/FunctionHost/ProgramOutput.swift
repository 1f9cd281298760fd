import Foundation
import Glibc
import Synchronization

/// The pipes through which a program writes. A thread copies them to this process's output, and keeps a limited number of lines.
final class ProgramOutput: Sendable {
    struct Line {
        /// In milliseconds since the Unix epoch.
        let time: Int64
        let bytes: [UInt8]
    }

    private struct Pipe {
        /// Negative once it is closed.
        var file: Int32
        var lines: OutputLines = OutputLines()
        /// Whether the last line was divided, so that the next one is its rest.
        var isDivided: Bool = false
        /// What the thread has yet to copy.
        var echo: [UInt8] = []
    }

    private struct State {
        let settings: LogSettings
        var pipes: [Pipe]
        var lines: [Line] = []
        var bytes: Int = 0
        var dropped: Int = 0
        var hasProgramEnded: Bool = false
        var isFinished: Bool = false
    }

    /// What is kept until it is taken. Further lines are only counted.
    private static let (maximumLines, maximumBytes): (Int, Int) = (10_000, 1 << 20)
    /// What a pipe holds.
    private static let readBytes: Int = 64 << 10

    /// The program's standard output and standard error.
    let files: [Int32]
    private let state: Mutex<State>

    static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

    init(_ settings: LogSettings) throws {
        var ends: [[Int32]] = []
        for _ in 0..<2 {
            var pair: [Int32] = [-1, -1]
            guard pipe(&pair) == 0 else {
                let reason = String(cString: strerror(errno))
                for file in ends.joined() { Glibc.close(file) }
                throw Program.Failure(description: "cannot make a pipe for the output: \(reason)")
            }
            // All programs are started by one thread, so that none can get the files before this.
            for file in pair { _ = fcntl(file, F_SETFD, FD_CLOEXEC) }
            _ = fcntl(pair[0], F_SETFL, O_NONBLOCK)
            // A program of another user may open /dev/stdout.
            fchmod(pair[1], 0o622)
            ends.append(pair)
        }
        files = ends.map { $0[1] }
        state = Mutex(State(settings: settings, pipes: ends.map { Pipe(file: $0[0]) }))
    }

    /// Call it once, when the program has started or failed to start.
    func start() {
        for file in files { Glibc.close(file) }
        Thread { self.run() }.start()
    }

    /// Stops reading soon, even if a process that the program has left keeps the pipes open.
    func programEnded() { state.withLock { $0.hasProgramEnded = true } }

    /// Adds lines of the worker behind what the program has written so far, even if that lacks its line break.
    func mark(_ lines: [String]) {
        state.withLock { state in
            Self.read(&state)
            for index in state.pipes.indices { Self.pass(state.pipes[index].lines.flush(), of: index, in: &state) }
            for line in lines { Self.keep(Array(line.utf8), in: &state) }
        }
    }

    /// The lines since the last call, the number of those that were dropped behind them, and whether these are the last ones.
    func take() -> (lines: [Line], dropped: Int, isFinished: Bool) {
        state.withLock { state in
            defer { (state.lines, state.bytes, state.dropped) = ([], 0, 0) }
            // The pipes close before the worker hears of an exit, and its report is still to come then.
            return (state.lines, state.dropped, state.isFinished && state.hasProgramEnded)
        }
    }

    private func run() {
        var isLast = false
        while !isLast {
            var waits = state.withLock { $0.pipes.map { pollfd(fd: $0.file, events: Int16(POLLIN), revents: 0) } }
            _ = poll(&waits, 2, 250)
            isLast = state.withLock { $0.hasProgramEnded }
            // What `mark` has read is copied first, so that the last read has room.
            echo()
            isLast = state.withLock { state in
                Self.read(&state)
                return isLast || state.pipes.allSatisfy { $0.file < 0 }
            }
            echo()
        }
        state.withLock { state in
            for index in state.pipes.indices { Self.close(index, in: &state) }
        }
        echo()
        state.withLock { $0.isFinished = true }
    }

    /// It may block, and so slow the program down, but never while it holds the lock.
    private func echo() {
        for index in 0..<2 {
            var rest = state.withLock { state in
                defer { state.pipes[index].echo = [] }
                return state.pipes[index].echo[...]
            }
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { write(Int32(index + 1), $0.baseAddress, $0.count) }
                guard count > 0 || errno == EINTR else { break }
                rest = rest.dropFirst(max(0, count))
            }
        }
    }

    private static func read(_ state: inout State) {
        for index in state.pipes.indices
        where state.pipes[index].file >= 0 && state.pipes[index].echo.count < maximumBytes {
            var count = 0
            let file = state.pipes[index].file
            let bytes = [UInt8](unsafeUninitializedCapacity: readBytes) { buffer, length in
                count = Glibc.read(file, buffer.baseAddress, readBytes)
                length = max(0, count)
            }
            if count == 0 { close(index, in: &state) }
            pass(state.pipes[index].lines.add(bytes), of: index, in: &state)
        }
    }

    /// The worker's output gets every line, whatever its level.
    private static func pass(_ lines: [[UInt8]], of index: Int, in state: inout State) {
        for line in lines {
            state.pipes[index].echo += line
            state.pipes[index].echo.append(UInt8(ascii: "\n"))
            // The parts of a divided record are no JSON, so their level is unknown.
            let isRest: Bool = state.pipes[index].isDivided
            let isDivided: Bool = OutputLines.isFull(line)
            state.pipes[index].isDivided = isDivided
            if isRest || isDivided || state.settings.keeps(line) { keep(line, in: &state) }
        }
    }

    private static func close(_ index: Int, in state: inout State) {
        guard state.pipes[index].file >= 0 else { return }
        Glibc.close(state.pipes[index].file)
        state.pipes[index].file = -1
        pass(state.pipes[index].lines.flush(), of: index, in: &state)
    }

    private static func keep(_ line: [UInt8], in state: inout State) {
        guard !line.isEmpty else { return }
        guard state.dropped == 0, state.lines.count < maximumLines, state.bytes + line.count <= maximumBytes else {
            return state.dropped += 1
        }
        state.lines.append(Line(time: now, bytes: line))
        state.bytes += line.count
    }
}
