import SansIO

/// The cell clock at one moment, as one member knows it. All times are in milliseconds.
struct ClockReading: Equatable {
    /// Identifies the clock. Times of different epochs cannot be compared.
    var epoch: UInt64
    /// The term in which the clock was last started from estimates.
    var generation: UInt64
    /// The term of the leader from which the reading stems.
    var term: UInt64
    var time: Int64
    /// The `time` at which that leader last confirmed it.
    var confirmedAt: Int64
    /// The wall-clock time on which the members agreed.
    var wall: Int64
    /// False if the machine has restarted since, so that only its wall clock could tell how much time has passed.
    var isExact: Bool = true

    static let byteCount: Int = 49

    func advanced(by milliseconds: Int64) -> ClockReading {
        var reading = self
        reading.time += milliseconds
        reading.wall += milliseconds
        return reading
    }

    func continues(_ other: ClockReading) -> Bool {
        isExact && epoch == other.epoch && generation == other.generation
    }

    func encode(into bytes: inout [UInt8]) {
        for number in [epoch, generation, term] { bytes.appendInteger(number) }
        for number in [time, confirmedAt, wall] { bytes.appendInteger(number) }
        bytes.append(isExact ? 1 : 0)
    }
}

extension ClockReading {
    /// Readings that were confirmed this much earlier than others may have drifted.
    private static let staleness: Int64 = 60_000

    init?(from reader: inout ByteReader) {
        guard let epoch = reader.integer(UInt64.self), let generation = reader.integer(UInt64.self),
            let term = reader.integer(UInt64.self), let time = reader.milliseconds(),
            let confirmedAt = reader.milliseconds(), let wall = reader.milliseconds(), let flag = reader.byte()
        else { return nil }
        self.init(epoch: epoch, generation: generation, term: term, time: time, confirmedAt: confirmedAt, wall: wall)
        isExact = flag == 1
    }

    /// The reading with which a new leader continues.
    ///
    /// Exact readings lag only by the delay of messages, so the latest is the best. Among estimates, it is the time that a majority
    /// has reached, which a minority of wrong clocks cannot push ahead.
    static func best(of readings: [ClockReading], voters: Int) -> ClockReading? {
        guard let newest = readings.max(by: { $0.term < $1.term }) else { return nil }
        let sorted = readings.filter { $0.epoch == newest.epoch }.sorted { $0.time > $1.time }
        let exact = sorted.filter { $0.continues(newest) }
        if let confirmedAt = exact.map(\.confirmedAt).max() {
            return exact.first { $0.confirmedAt >= confirmedAt - staleness }
        }
        var estimate = sorted[min(voters / 2, sorted.count - 1)]
        estimate.time = max(estimate.time, sorted.map(\.confirmedAt).max() ?? 0)
        estimate.isExact = false
        return estimate
    }
}

extension ByteReader {
    /// Reads a time that is small enough to calculate with.
    mutating func milliseconds() -> Int64? { integer(Int64.self).flatMap { $0.magnitude < 1 << 56 ? $0 : nil } }
}
