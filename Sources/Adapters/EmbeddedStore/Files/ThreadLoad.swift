/// What a thread of the store was given and has not finished, in bytes, and how much it may have.
///
/// A thread may have what it does in a moment. While the disk or RocksDB is slow, it gets less, because nobody can overtake
/// what it has. But a disk may also take long for each synchronisation, whatever its size. Then less would only make the thread do
/// less. So from time to time, it gets more, and keeps that if it does more.
struct ThreadLoad {
    /// What the thread has finished since a time.
    private struct Measurement {
        var since: UInt64 = 0
        var bytes = 0
        /// How often it has finished something, and the bytes when that was last counted.
        var ends = 0
        var counted = 0
    }

    private(set) var bytes = 0
    private(set) var limit: Int
    private let largest: Int
    private var present = Measurement()
    /// What the thread did in a moment before it got more; nil when that is not tried.
    private var former: Double?
    /// The limit with which the thread did more than with a lower one, or zero.
    private var proven = 0
    /// The number of measurements before the next try.
    private var rest = ThreadLoad.pause

    /// The moment, in nanoseconds.
    static let moment: UInt64 = 50_000_000
    static let least = 128 << 10
    private static let pause = 32
    /// How often the thread must finish something while it is tried, so that chance does not decide.
    private static let endsOfTry = 4

    /// Creates the load of an idle thread that gets at most so many bytes.
    init(largest: Int) {
        self.largest = largest
        limit = largest
    }

    var hasRoom: Bool { bytes < limit }

    mutating func begin(_ added: Int, now: UInt64) {
        if bytes == 0 { present = Measurement(since: now) }
        bytes += added
    }

    mutating func end(_ ended: Int) {
        bytes -= ended
        present.bytes += ended
    }

    /// Measures the thread while it has something to do. One that has caught up may have everything.
    mutating func adapt(now: UInt64) {
        guard bytes > 0 else {
            limit = largest
            return
        }
        if present.bytes > present.counted {
            present.ends += 1
            present.counted = present.bytes
        }
        let isTry = former != nil || rest == 0
        guard now >= present.since + Self.moment, present.ends >= (isTry ? Self.endsOfTry : 1) else { return }
        let done = Double(present.bytes) * (Double(Self.moment) / Double(now - present.since))
        present = Measurement(since: now)
        choose(done: done)
    }

    /// Chooses the limit for a thread that does so many bytes in a moment.
    private mutating func choose(done: Double) {
        let usual = min(largest, max(Self.least, Int(done)))
        if let former {
            if done > former * 1.5 {
                proven = limit
                if limit < largest {
                    self.former = done
                    limit = min(largest, limit * 4)
                    return
                }
            }
            self.former = nil
            rest = Self.pause
        } else if rest > 0 {
            rest -= 1
        } else if proven > 0 {
            // Whether it still helps is found out from the beginning.
            proven = 0
        } else {
            former = done
            limit = min(largest, usual * 4)
            return
        }
        limit = max(usual, proven)
    }
}
