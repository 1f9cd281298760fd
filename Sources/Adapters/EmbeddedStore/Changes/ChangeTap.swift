import DequeModule
import SansIO
import StorePorts

/// Keeps the changes of a single node in memory until they are read, in the format of a cell's log. Does nothing before ``mark(_:)``.
///
/// Each thread of the store adds a change after it has written it, and before anything can depend on it. So a write that fails is
/// never here, and each prefix is what a crash could have left. The store never waits for the reader: at the limit, recording ends.
final class ChangeTap: Sendable {
    struct Settings: Sendable {
        var limitBytes: Int
        var clock: @Sendable () -> Timestamp
    }

    private struct Shared {
        /// Nil while nothing is recorded.
        var settings: Settings?
        var changes: Deque<[UInt8]> = []
        /// The number of the first of the changes.
        var first: UInt64 = 1
        var byteCount: Int = 0
        var markTime: Timestamp = Timestamp(milliseconds: 0)

        var next: UInt64 { first + UInt64(changes.count) }

        mutating func append(_ change: [UInt8]) {
            changes.append(change)
            byteCount += ChangeTap.memory(of: change)
        }

        mutating func appendMark(at time: Timestamp) {
            append(StoreMark(time: time, format: StoreMark.newestFormat).entry)
            markTime = time
        }

        /// Skips a number, so that a reader who had everything notices the gap too.
        mutating func discard() { self = Shared(first: next + 1) }
    }

    private static let markMilliseconds: Int64 = 1000
    private let shared: Monitor<Shared> = Monitor(Shared())

    private static func memory(of change: [UInt8]) -> Int { change.capacity + 48 }

    var isRecording: Bool { shared.withLock { $0.settings != nil } }

    /// Adds a mark, and records from there on. Called on the RocksDB thread while its batch is empty.
    func mark(_ settings: Settings) -> PlacedMark {
        shared.withLock { state in
            if state.settings == nil { state.discard() }
            state.settings = settings
            state.appendMark(at: settings.clock())
            return PlacedMark(index: state.next - 1, time: state.markTime)
        }
    }

    /// Adds changes that are written. They are encoded only while the tap records.
    func add(_ encode: @autoclosure () -> [[UInt8]]) {
        guard isRecording else { return }
        let changes = encode()
        shared.withLock { state in
            guard let settings = state.settings else { return }
            let now = settings.clock()
            if abs(now.milliseconds - state.markTime.milliseconds) >= Self.markMilliseconds {
                state.appendMark(at: now)
            }
            for change in changes { state.append(change) }
            let isTooLarge = changes.contains { $0.count > StoreChange.largestBytes }
            if state.byteCount > settings.limitBytes || isTooLarge { state.discard() }
        }
    }

    /// Ends the recording, because the store has changed in an unknown way. Earlier changes can still be read.
    func interrupt() { shared.withLock { $0.settings = nil } }

    /// Ends the recording, and frees what was not read.
    func stop() { shared.withLock { $0.discard() } }

    /// See ``StoreFeed/changes(after:bytes:)``.
    func changes(after number: UInt64, bytes: Int) -> ChangeRun? {
        shared.withLock { state in
            guard number >= state.first - 1, number < state.next else { return nil }
            while state.first <= number {
                state.byteCount -= Self.memory(of: state.changes.removeFirst())
                state.first += 1
            }
            guard state.settings != nil || !state.changes.isEmpty else { return nil }
            var run = ChangeRun(first: state.first, changes: [], isComplete: false)
            var left = bytes
            for change in state.changes {
                left -= change.count
                if left < 0, !run.changes.isEmpty { return run }
                run.changes.append(change)
            }
            run.isComplete = state.settings != nil
            return run
        }
    }
}
