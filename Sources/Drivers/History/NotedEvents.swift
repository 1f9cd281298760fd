import Arrivals
import EventPattern

/// What the history needs of events until they are durable.
package struct NotedEvents {
    package struct Event {
        var fingerprint: UInt64
        var excerpt: UnsafeRawBufferPointer
    }

    /// For each event the number of its id in eight bytes, the length of its excerpt in two, and the excerpt.
    private var bytes: [UInt8] = []

    package init() {}

    package mutating func append(_ event: ArrivingEvent, _ excerpt: EventExcerpt) {
        let known = event.id.map { HistoryKey.fingerprint($0) }
        let fingerprint = known ?? HistoryKey.fingerprint(of: event.bytes, from: event.start)
        let count = excerpt.text.count
        if bytes.isEmpty { bytes.reserveCapacity(1_024) }
        withUnsafeBytes(of: fingerprint) { bytes.append(contentsOf: $0) }
        bytes.append(UInt8(truncatingIfNeeded: count))
        bytes.append(UInt8(truncatingIfNeeded: count >> 8))
        bytes.append(contentsOf: excerpt.text)
    }

    /// Calls `visit` with each event, in the order in which they were added.
    package func visit(_ visit: (Event) -> Void) {
        bytes.withUnsafeBytes { all in
            var position = 0
            while position + 10 <= all.count {
                let count = Int(all[position + 8]) | Int(all[position + 9]) << 8
                let excerpt = UnsafeRawBufferPointer(rebasing: all[position + 10..<position + 10 + count])
                visit(
                    Event(fingerprint: all.loadUnaligned(fromByteOffset: position, as: UInt64.self), excerpt: excerpt)
                )
                position += 10 + count
            }
        }
    }
}
