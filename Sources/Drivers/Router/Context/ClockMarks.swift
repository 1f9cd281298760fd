import SansIO
import StorePorts

/// Stores the time of the node now and then, so that the next process goes on with it, whatever the wall clock shows by then.
///
/// Only the wall clock tells how long a machine was off, and a clock that was corrected meanwhile looks the same. Where that is
/// likely, the downtime does not count, because keeping an event for too long does less harm than losing it.
final class ClockMarks {
    private let store: any StorePort
    private let clock: SteadyClock
    /// Whether the time of the last process is known, and this process has not stopped.
    private var isRunning = false
    private let isEdge: Bool
    /// The part of the last downtime by which nothing has aged.
    private var uncounted: Duration = .zero
    static let key = "meta/clock"
    private static let interval = Duration.seconds(60)
    /// A longer downtime is taken for a clock that was reset.
    private static let longestDowntime: Duration = .seconds(366 * 86_400)
    /// The start of the year 2000. No store begins earlier, so that the time minus a retention is never negative.
    private static let earliest: Timestamp = Timestamp(milliseconds: 946_684_800_000)

    init(store: any StorePort, clock: SteadyClock, isEdge: Bool) {
        self.store = store
        self.clock = clock
        self.isEdge = isEdge
    }

    /// Goes on with the time of the last process, if the store has it. Nothing else in the store may be read before.
    func load(completion: @escaping StoreCompletion<Void>) {
        store.configuration(prefix: Self.key, within: .nodeWithoutLimit) { [self] result in
            if case .success(let entries) = result {
                if let mark = entries.first.flatMap({ SteadyClock.Mark(encoded: $0.value) }) {
                    resume(after: mark)
                } else if clock.now < Self.earliest {
                    advance(by: Self.earliest - clock.now)
                }
                isRunning = true
                writeRegularly()
            }
            completion(result.map { _ in })
        }
    }

    private func resume(after stored: SteadyClock.Mark) {
        var mark = stored
        if clock.uptime.boot != mark.uptime.boot {
            let gap = clock.wall - mark.wall
            // A clock that was behind the steady time may just have caught up with it.
            let doubted = isEdge || gap > Self.longestDowntime ? gap : min(gap, mark.time - mark.wall)
            // The last process may have stored times until its next mark was due.
            uncounted = max(.zero, min(doubted, gap - Self.interval))
            mark.wall = mark.wall + uncounted
        }
        clock.resume(mark, age: Self.interval)
    }

    /// Counts up to `limit` of a downtime that was in doubt, for a period that loses data if it lasts too long.
    func countDowntime(upTo limit: Duration) {
        guard uncounted > .zero else { return }
        advance(by: min(uncounted, limit))
        uncounted = .zero
        write()
    }

    private func advance(by duration: Duration) {
        var mark = clock.mark
        mark.time = mark.time + duration
        clock.resume(mark, age: .zero)
    }

    /// Stores a step of the wall clock at once. After a power failure, the step would otherwise count as downtime.
    func noteStep() {
        _ = clock.schedule(after: .zero, for: .node) { [weak self] in self?.write() }
    }

    /// Stores the time once more.
    func stop() {
        write()
        isRunning = false
    }

    /// A mark that cannot be written is written a minute later.
    private func writeRegularly() {
        guard isRunning else { return }
        write()
        _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.writeRegularly() }
    }

    private func write() {
        guard isRunning else { return }
        store.configure([ConfigurationChange(key: Self.key, value: clock.mark.encoded)]) { _ in }
    }
}

extension SteadyClock.Mark {
    fileprivate var encoded: [UInt8] {
        Array("\(time.milliseconds) \(wall.milliseconds) \(uptime.boot) \(uptime.milliseconds)".utf8)
    }

    fileprivate init?(encoded bytes: [UInt8]) {
        let words = String(decoding: bytes, as: UTF8.self).split(separator: " ")
        guard words.count == 4, let time = Int64(words[0]), let wall = Int64(words[1]), let boot = UInt64(words[2]),
            let uptime = Int64(words[3])
        else { return nil }
        self.init(
            time: Timestamp(milliseconds: time),
            wall: Timestamp(milliseconds: wall),
            uptime: Uptime(boot: boot, milliseconds: uptime)
        )
    }
}
