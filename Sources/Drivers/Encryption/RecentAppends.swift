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
        var plain: [IntakeRecord]
        var encrypted: [IntakeRecord]
        var bytes: Int
    }

    private static let maximumBytes: Int = 4 << 20
    static let maximumAppends: Int = 2_048

    /// In the order of their sequences.
    private var appends: [Append] = []
    private var bytes: Int = 0

    mutating func add(_ plain: [IntakeRecord], as encrypted: [IntakeRecord], from first: UInt64) {
        let size = plain.reduce(0) { $0 + $1.event.count }
        while !appends.isEmpty, bytes + size > Self.maximumBytes || appends.count >= Self.maximumAppends {
            let count = appends.count / 8 + 1
            bytes -= appends.prefix(count).reduce(0) { $0 + $1.bytes }
            appends.removeFirst(count)
        }
        appends.append(Append(first: first, plain: plain, encrypted: encrypted, bytes: size))
        bytes += size
    }

    subscript(sequence: UInt64) -> Event? {
        // Searching the indices copies no arrays.
        let place = appends.indices.orderedIndex { appends[$0].first <= sequence } - 1
        guard place >= 0, sequence &- appends[place].first < UInt64(appends[place].plain.count) else { return nil }
        let index = Int(sequence - appends[place].first)
        return Event(
            acceptedAt: appends[place].plain[index].acceptedAt,
            plaintext: appends[place].plain[index].event,
            ciphertext: appends[place].encrypted[index].event
        )
    }
}
