import SansIO

/// A number that follows from a schedule and one of its times, in every process alike.
struct OccurrenceNumber {
    private let seed: UInt64

    /// - Parameters:
    ///   - path: the schedule.
    ///   - created: when it was created, because a later schedule of the same name is another one.
    ///   - position: the time, on the clocks that the schedule goes by.
    init(path: SchedulePath, created: Timestamp, position: Int64) {
        var hash = StableHash()
        hash.add(path.text.utf8)
        hash.add(created.milliseconds)
        hash.add(position)
        seed = hash.value
    }

    /// The occurrence's id.
    var id: String {
        var generator = SeededGenerator(seed: seed)
        return Hexadecimal.text(generator.next())
    }

    /// How long after its time the occurrence happens.
    func delay(within window: Duration) -> Duration {
        guard window > .zero else { return .zero }
        var generator = SeededGenerator(seed: ~seed)
        return .milliseconds(Int64(generator.next() % UInt64(window.milliseconds)))
    }
}

/// A hash that never changes, so that it can be stored (FNV-1a).
struct StableHash {
    private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func add(_ bytes: some Sequence<UInt8>) {
        for byte in bytes { value = (value ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
    }

    mutating func add(_ number: Int64) {
        withUnsafeBytes(of: number.bigEndian) { add($0) }
    }
}
