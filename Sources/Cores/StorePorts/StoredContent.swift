/// The content of a message on its way into a store, or in the store's memory.
package enum StoredContent: Sendable, Equatable {
    case whole([UInt8])
    /// An encrypted value in two parts, of which other messages have the same `event`. A store that keeps the message in memory
    /// need not join them, and may return `plaintext` from a receive. It must never write `plaintext`.
    indirect case composite(head: [UInt8], event: [UInt8], plaintext: [UInt8])

    /// What a store writes.
    package var bytes: [UInt8] {
        switch self {
        case .whole(let bytes): bytes
        case .composite(let head, let event, _): head + event
        }
    }

    /// The first of ``bytes``, without a copy.
    package var head: [UInt8] {
        switch self {
        case .whole(let bytes), .composite(let bytes, _, _): bytes
        }
    }

    package var plaintext: [UInt8]? {
        if case .composite(_, _, let plaintext) = self { plaintext } else { nil }
    }

    /// The number of ``bytes``.
    package var count: Int {
        switch self {
        case .whole(let bytes): bytes.count
        case .composite(let head, let event, _): head.count + event.count
        }
    }

    /// The size that counts for quotas.
    package var plaintextCount: Int { plaintext?.count ?? head.plaintextCount }

    /// The memory of this message alone, and the memory that it shares with the other messages of its event.
    package var memoryBytes: (own: Int, shared: Int) {
        switch self {
        case .whole(let bytes): (bytes.count, 0)
        case .composite(let head, let event, let plaintext): (head.count + plaintext.count, event.count)
        }
    }
}
