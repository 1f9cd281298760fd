/// How many messages of a queue are hidden, by the second in which they become visible. Counting a queue then costs the same
/// for ten messages and for a million.
///
/// The counts begin when somebody asks for the first time. Then the rows are read, some with each question, and changes of the
/// rows that were read are followed.
struct HiddenMessages {
    /// The place of a row in ``RowFamily/visible``.
    typealias Place = (time: UInt64, major: UInt64, minor: UInt64)

    struct Count: Equatable {
        var inFlight: UInt64 = 0
        var delayed: UInt64 = 0

        mutating func add(_ number: UInt64 = 1, isReceived: Bool) {
            if isReceived { inFlight += number } else { delayed += number }
        }
    }

    private static let second: UInt64 = 1_000
    /// How many passed seconds are kept, for questions that were asked a moment ago and are answered in pieces.
    private static let keptSeconds: UInt64 = 60
    /// The most seconds that are kept. A queue that nobody asks about for long then counts anew with the next question.
    private static let maximumSeconds = 1 << 17

    /// Rows of earlier times are not counted.
    private(set) var start: UInt64
    /// The first row that was not read yet; nil when all were.
    private(set) var unread: Place?
    private var counts: [UInt64: Count] = [:]

    init(from now: UInt64) {
        start = now - now % Self.second
        unread = (start, 0, 0)
    }

    var isTooLarge: Bool { counts.count > Self.maximumSeconds }

    /// The time at which the second ends that contains `time`.
    static func end(of time: UInt64) -> UInt64 {
        time > .max - second ? .max : (time / second + 1) * second
    }

    /// Counts a row that was read.
    mutating func read(_ time: UInt64, isReceived: Bool) {
        counts[time / Self.second, default: Count()].add(isReceived: isReceived)
    }

    /// Notes that all rows before a place were read; nil for all rows.
    mutating func advance(to place: Place?) { unread = place }

    /// Follows a row that is added. Rows that were not read yet are counted when they are.
    mutating func add(_ place: Place, isReceived: Bool) {
        if covers(place) { read(place.time, isReceived: isReceived) }
    }

    /// Follows a row that is removed.
    mutating func remove(_ place: Place, isReceived: Bool) {
        let second = place.time / Self.second
        guard covers(place), var count = counts[second] else { return }
        if isReceived { count.inFlight -= min(1, count.inFlight) } else { count.delayed -= min(1, count.delayed) }
        counts[second] = count == Count() ? nil : count
    }

    private func covers(_ place: Place) -> Bool {
        place.time >= start && unread.map { place < $0 } ?? true
    }

    /// The messages that become visible within the second of `now`, and all that become visible later. Forgets seconds that
    /// passed long ago.
    mutating func hidden(at now: UInt64) -> (present: Count, later: Count) {
        let second = now / Self.second
        var later = Count()
        var passed: [UInt64] = []
        for (key, count) in counts {
            if key > second {
                later.inFlight += count.inFlight
                later.delayed += count.delayed
            } else if key + Self.keptSeconds < second {
                passed.append(key)
            }
        }
        for key in passed { counts[key] = nil }
        if second > Self.keptSeconds { start = max(start, (second - Self.keptSeconds) * Self.second) }
        return (counts[second] ?? Count(), later)
    }
}
