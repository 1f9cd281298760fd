import NIOCore

/// A connection's claim that names the account for which its responses count.
package protocol AccountClaim: AnyObject {
    var accountNumber: UInt64 { get }
}

/// A reply whose response can be watched after it was handed over.
package protocol WatchableReply {
    /// Returns a function that tells whether a part of the response is still unsent. Call it before the response is sent.
    func watchResponse() -> () -> Bool
}

/// Bounds the memory of responses that clients have not read, for one listener on one event loop.
///
/// The size of a response is unknown until it exists, so refusing requests would not bound it. Instead, the account that holds the
/// most loses the connections that have been stalled for longest.
final class UnsentResponses {
    private struct Entry {
        let connection: ServerConnection
        var bytes: Int
        var writtenBytes: Int
        var stalledSince: NIODeadline
    }

    /// Leaves room for the largest responses, however little is configured for requests.
    private static let minimumLimit: Int = 128 << 20

    private let limit: Int
    private var entries: [ObjectIdentifier: Entry] = [:]
    private var total: Int = 0
    private var isEvicting: Bool = false

    init(limit: Int) { self.limit = max(limit, Self.minimumLimit) }

    /// Records what a connection holds now, and what it has written since it opened. May close connections, also this one.
    func update(_ connection: ServerConnection, bytes: Int, writtenBytes: Int) {
        let former = remove(connection)
        guard bytes > 0 else { return }
        let since = former.flatMap { $0.writtenBytes == writtenBytes ? $0.stalledSince : nil } ?? .now()
        let entry = Entry(connection: connection, bytes: bytes, writtenBytes: writtenBytes, stalledSince: since)
        entries[ObjectIdentifier(connection)] = entry
        total += bytes
        if total > limit, !isEvicting { evict() }
    }

    @discardableResult
    private func remove(_ connection: ServerConnection) -> Entry? {
        let entry = entries.removeValue(forKey: ObjectIdentifier(connection))
        total -= entry?.bytes ?? 0
        return entry
    }

    /// Frees an eighth of the limit, so that the connections are not sorted for each response.
    private func evict() {
        isEvicting = true
        defer { isEvicting = false }
        // Connections without a valid signature count as one account.
        var stalled = Dictionary(grouping: entries.values.sorted { $0.stalledSince > $1.stalledSince }) {
            ($0.connection.claim as? any AccountClaim)?.accountNumber
        }
        var held = stalled.mapValues { $0.reduce(0) { $0 + $1.bytes } }
        while total > limit - limit / 8, let largest = held.max(by: { $0.value < $1.value }),
            let entry = stalled[largest.key]?.popLast()
        {
            held[largest.key] = largest.value - entry.bytes
            remove(entry.connection)
            entry.connection.shard.counters.hit(.unsentBytes)
            entry.connection.closeNow()
        }
    }
}
