import NIOCore
import Synchronization

/// A connection's claim that names the account for which its responses count.
package protocol AccountClaim: AnyObject {
    var accountNumber: UInt64 { get }
}

/// A reply whose response can be watched after it was handed over.
package protocol WatchableReply {
    /// Returns a function that tells whether a part of the response is still unsent. Call it before the response is sent.
    func watchResponse() -> () -> Bool
}

/// Bounds the memory of responses that clients have not read, for one listener.
///
/// The size of a response is unknown until it exists, so refusing requests would not bound it. Instead, the account that holds the
/// most loses the connections that have been stalled for longest.
final class UnsentResponses: Sendable {
    private struct Entry: Sendable {
        let connection: NIOLoopBound<ServerConnection>
        /// Connections without a valid signature count as one account.
        let account: UInt64?
        let bytes: Int
        let writtenBytes: Int
        var stalledSince: NIODeadline
    }

    private struct State {
        var entries: [ObjectIdentifier: Entry] = [:]
        /// Connections that their loops are about to close. They no longer count.
        var evicted: Set<ObjectIdentifier> = []
        var total: Int = 0

        mutating func evict(downTo target: Int) -> [Entry] {
            var stalled = Dictionary(grouping: entries.sorted { $0.value.stalledSince > $1.value.stalledSince }) {
                $0.value.account
            }
            var held = stalled.mapValues { $0.reduce(0) { $0 + $1.value.bytes } }
            var victims: [Entry] = []
            while total > target, let largest = held.max(by: { $0.value < $1.value }),
                let (key, entry) = stalled[largest.key]?.popLast()
            {
                held[largest.key] = largest.value - entry.bytes
                total -= entry.bytes
                entries[key] = nil
                evicted.insert(key)
                victims.append(entry)
            }
            return victims
        }
    }

    private let limit: Int
    private let state: Mutex<State> = Mutex(State())

    init(limit: Int) { self.limit = limit }

    /// Records what a connection holds now, and what it has written since it opened. May close connections, also this one.
    func update(_ connection: ServerConnection, bytes: Int, writtenBytes: Int) {
        let key = ObjectIdentifier(connection)
        let entry = Entry(
            connection: NIOLoopBound(connection, eventLoop: connection.shard.eventLoop),
            account: connection.link?.account ?? (connection.claim as? any AccountClaim)?.accountNumber,
            bytes: bytes,
            writtenBytes: writtenBytes,
            stalledSince: .now()
        )
        let victims: [Entry] = state.withLock { state in
            var entry = entry
            if let former = state.entries.removeValue(forKey: key) {
                state.total -= former.bytes
                if former.writtenBytes == writtenBytes { entry.stalledSince = former.stalledSince }
            }
            if bytes == 0 { state.evicted.remove(key) }
            guard bytes > 0, !state.evicted.contains(key) else { return [] }
            state.entries[key] = entry
            state.total += bytes
            // An eighth is freed, so that the connections are not sorted for each response.
            return state.total > limit ? state.evict(downTo: limit - limit / 8) : []
        }
        for victim in victims {
            victim.connection.run { connection in
                connection.shard.counters.hit(.unsentBytes)
                connection.closeNow()
            }
        }
    }
}
