import SansIO
import StorePorts

/// Walks the visible messages of a queue in the order of their keys: those of the line that were never received, and those that
/// have rows of their own.
struct QueueWalk {
    /// The position of the walk.
    struct Head {
        var key: MessageKey
        /// When an unreceived message of the line was sent; nil for other messages.
        var unreadSentAt: Timestamp?
    }

    /// Nil when no visible message has rows of its own.
    private let filed: RocksRows?
    private let line: RocksRows
    private var nextFiled: Head?
    private var nextUnread: Head?

    init(_ queue: UInt64, _ state: QueueStates.QueueState, _ database: RocksDatabase) {
        let ready = Timestamp.ready.ordered
        filed = state.firstReady.map { first in
            database.rows(
                .visible,
                from: RowKey(queue, ready, first.major, first.minor),
                before: RowKey(queue, ready + 1)
            )
        }
        let unread = state.line.unread
        line = database.rows(
            .line,
            from: RowKey(queue, unread.major, unread.minor),
            before: RowKey(queue, .max, .max, .max)
        )
        findFiled()
        findUnread()
    }

    /// The next message, or nil behind the last.
    var head: Head? {
        guard let nextUnread else { return nextFiled }
        return nextFiled.map { $0.key < nextUnread.key ? $0 : nextUnread } ?? nextUnread
    }

    /// The key of the next message that has rows of its own.
    var firstReady: MessageKey? { nextFiled?.key }

    /// The content of the head, which must be an unreceived message of the line.
    var content: [UInt8] { Array(line.value) }

    mutating func step() {
        guard let head else { return }
        if head.unreadSentAt != nil {
            line.next()
            findUnread()
        } else {
            filed?.next()
            findFiled()
        }
    }

    private mutating func findFiled() {
        guard let filed, filed.isValid else { return nextFiled = nil }
        let key = filed.key
        nextFiled = Head(key: MessageKey(major: RowKey.word(2, of: key), minor: RowKey.word(3, of: key)))
    }

    private mutating func findUnread() {
        guard line.isValid else { return nextUnread = nil }
        let key = line.key
        nextUnread = Head(
            key: RowKey.message(of: key),
            unreadSentAt: Timestamp(ordered: RowKey.word(3, of: key))
        )
    }

    /// Throws when a walk ended because of an error instead of the last row.
    func check() throws(StoreError) {
        try filed?.check()
        try line.check()
    }
}
