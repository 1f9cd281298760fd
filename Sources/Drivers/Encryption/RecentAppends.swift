import SansIO
import StorePorts

/// The latest events of the journal with their ciphertexts, which their messages and parked deliveries can share.
struct RecentAppends {
    struct Event {
        var acceptedAt: Timestamp
        var plaintext: [UInt8]
        var ciphertext: [UInt8]
    }

    private struct Append {
        var first: UInt64
        var events: [Event] = []
        var bytes: Int = 0
        /// The deliveries that have not taken their event.
        var deliveries: Int = 0
    }

    private static let maximumBytes: Int = 4 << 20
    static let maximumAppends: Int = 2_048

    /// In the order of their sequences.
    private var appends: [Append] = []
    private var bytes: Int = 0

    mutating func add(_ plain: [IntakeRecord], as encrypted: [IntakeRecord], from first: UInt64) {
        var append = Append(first: first)
        append.events.reserveCapacity(plain.count)
        for index in plain.indices {
            append.events.append(
                Event(
                    acceptedAt: plain[index].acceptedAt,
                    plaintext: plain[index].event,
                    ciphertext: encrypted[index].event
                )
            )
            append.bytes += plain[index].event.count
            append.deliveries += plain[index].targets.count
        }
        while !appends.isEmpty, bytes + append.bytes > Self.maximumBytes || appends.count >= Self.maximumAppends {
            let count = appends.count / 8 + 1
            bytes -= appends.prefix(count).reduce(0) { $0 + $1.bytes }
            appends.removeFirst(count)
        }
        appends.append(append)
        bytes += append.bytes
    }

    /// Returns an event for one of its deliveries. The last delivery of an append frees it, while its memory is still in the CPU cache.
    mutating func take(_ sequence: UInt64) -> Event? {
        // Searching the indices copies no arrays.
        let place = appends.indices.orderedIndex { appends[$0].first <= sequence } - 1
        guard place >= 0, sequence &- appends[place].first < UInt64(appends[place].events.count) else { return nil }
        let event = appends[place].events[Int(sequence - appends[place].first)]
        appends[place].deliveries -= 1
        if appends[place].deliveries <= 0 { bytes -= appends.remove(at: place).bytes }
        return event
    }
}
