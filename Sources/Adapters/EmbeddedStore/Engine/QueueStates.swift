import SansIO
import StorePorts

/// The state of each queue in memory: its size, and the positions of its first rows. See ``Backlogs``.
struct QueueStates {
    struct QueueState {
        var count: UInt64 = 0
        /// Bytes of the contents of all messages.
        var bytes: UInt64 = 0
        /// No visible message that has rows of its own has a lower key; nil when there is none.
        var firstReady: MessageKey? = MessageKey(major: 0, minor: 0)
        /// No hidden message becomes visible before this time and key.
        var firstHidden: (time: UInt64, major: UInt64, minor: UInt64) = (Timestamp.ready.ordered + 1, 0, 0)
        /// No message outside the line was sent before this time.
        var firstSent: UInt64 = 0
        /// The highest key of all messages; nil until it is looked up.
        var newest: MessageKey?
        var line = Line()
        /// The messages that were removed since the first positions passed their rows.
        var removed: UInt64 = 0
        /// The hidden messages; nil until somebody asks for them.
        var hidden: HiddenMessages?
        /// The written size of the resident messages, which no other field counts.
        var resident: QueueSize = .zero
        var isDirty = false

        mutating func place(_ row: MessageRow, _ key: MessageKey) {
            if row.visibleAt == .ready {
                if row.group == nil { firstReady = min(firstReady ?? key, key) }
            } else {
                let hidden = (time: row.visibleAt.ordered, major: key.major, minor: key.minor)
                if hidden < firstHidden { firstHidden = hidden }
            }
            if !row.isInLine { firstSent = min(firstSent, row.sentAt.ordered) }
        }

        var size: QueueSize {
            guard count > 0 else { return resident }
            let oldest = min(firstSent, line.firstSent, resident.oldest?.ordered ?? .max)
            let isKnown = firstSent > 0 && line.firstSent > 0 && oldest < .max
            return QueueSize(
                count: count + resident.count,
                bytes: bytes + resident.bytes,
                oldest: isKnown ? Timestamp(ordered: oldest) : nil
            )
        }
    }

    /// The messages that arrived in order, with one row each; see ``RowFamily/line``.
    struct Line {
        /// The first key that was never received. All messages before it were received, and have additional rows for
        /// their state. It is written together with the size of the queue.
        var unread = MessageKey(major: 0, minor: 0)
        /// No message of the line has a lower key.
        var first = MessageKey(major: 0, minor: 0)
        /// No message of the line was sent earlier.
        var firstSent: UInt64 = 0
        /// No message of the line was sent later.
        var newestSent: UInt64 = 0
        /// The messages that the unwritten batch adds, in order.
        var unwritten: [(key: MessageKey, sentAt: Timestamp, bytes: Int)] = []

        /// The row of a message that the unwritten batch adds.
        func row(unwritten key: MessageKey) -> MessageRow? {
            let place = unwritten.orderedIndex(notBefore: { $0.key < key })
            guard place < unwritten.count, unwritten[place].key == key else { return nil }
            return MessageRow(unreadSentAt: unwritten[place].sentAt, contentBytes: unwritten[place].bytes)
        }
    }

    static let kind: UInt64 = 2
    /// The rows with the bytes of a queue, and the number of messages that have them.
    static let bytesKind: UInt64 = 3
    /// The number of queues in memory above which empty ones are removed.
    private static let remembered = 1 << 16

    private var states: [UInt64: QueueState] = [:]
    private var dirty: [UInt64] = []
    /// The written sizes that the shard was not told.
    private var changes: [(queue: UInt64, size: QueueSize)] = []

    /// Reads the sizes. After a reopening, `former` contains those that the shard may have been told.
    init(_ database: RocksDatabase, former: QueueStates? = nil) throws(StoreError) {
        var bytes: [UInt64: (bytes: UInt64, count: UInt64?)] = [:]
        for (queue, sum, more) in try CountRows.load(Self.bytesKind, database) { bytes[queue] = (sum, more.first) }
        for (queue, count, more) in try CountRows.load(Self.kind, database) {
            var state = QueueState(count: count)
            // Earlier releases had no line, so none of their messages is in it.
            if more.count == 2 { state.line.unread = MessageKey(major: more[0], minor: more[1]) }
            // Earlier releases did not count bytes, so they are counted once.
            let known = bytes[queue].flatMap { $0.count == count ? $0.bytes : nil }
            state.bytes = if let known { known } else { try Self.contentBytes(of: queue, database) }
            states[queue] = state
            changes.append((queue, state.size))
        }
        for queue in former?.states.keys.sorted() ?? [] where states[queue] == nil { changes.append((queue, .zero)) }
    }

    private static func contentBytes(of queue: UInt64, _ database: RocksDatabase) throws(StoreError) -> UInt64 {
        var bytes: UInt64 = 0
        for family in [RowFamily.line, .content] {
            let rows = database.rows(family, from: RowKey(queue), before: RowKey(queue, .max, .max, .max))
            while rows.isValid {
                bytes += UInt64(rows.value.plaintextCount)
                rows.next()
            }
            try rows.check()
        }
        return bytes
    }

    /// The sizes that changed since the last call.
    mutating func takeChanges() -> [(queue: UInt64, size: QueueSize)] {
        guard !changes.isEmpty else { return [] }
        defer { changes = [] }
        return changes
    }

    subscript(queue: UInt64) -> QueueState { states[queue] ?? QueueState() }

    /// The number of messages of every queue that has some, in the order of the queues.
    var counts: [(owner: UInt64, rows: UInt64)] {
        let counts = states.filter { $0.value.count > 0 }.map { (owner: $0.key, rows: $0.value.count) }
        return counts.sorted { $0.owner < $1.owner }
    }

    /// Adds messages to the line, from `start` up to the first one that is not in order.
    ///
    /// A message is in order if it has no group, was never received, is not delayed, has a higher key than all messages of the queue
    /// and all received ones, and was not sent before the last message of the line. The highest received message may
    /// have been deleted. After a restart, only ``Line/unread`` still records it.
    ///
    /// - Returns: the index of the first message that was not added.
    mutating func takeInLine(_ queue: UInt64, _ messages: [QueueMessage], from start: Int) -> Int {
        var index = start
        while index < messages.count, Self.isInLine(messages[index], self.states[queue]) {
            change(queue) { state in
                repeat {
                    let message = messages[index]
                    if state.count == 0 { state.begin(at: message.key) }
                    state.count += 1
                    state.bytes += UInt64(message.stored.plaintextCount)
                    state.newest = message.key
                    state.line.firstSent = min(state.line.firstSent, message.sentAt.ordered)
                    state.line.newestSent = message.sentAt.ordered
                    state.line.unwritten.append((message.key, message.sentAt, message.stored.plaintextCount))
                    index += 1
                } while index < messages.count && Self.isInLine(messages[index], state)
            }
        }
        return index
    }

    private static func isInLine(_ message: QueueMessage, _ state: QueueState?) -> Bool {
        guard let state, let newest = state.newest else { return false }
        return message.isPlain && message.key > newest && message.key >= state.line.unread
            && message.sentAt.ordered >= state.line.newestSent
    }

    mutating func add(_ message: QueuedKey, bytes: Int) {
        change(message.queue) { state in
            if state.count == 0 { state.begin(at: message.key) }
            state.count += 1
            state.bytes += UInt64(bytes)
            if let newest = state.newest { state.newest = max(newest, message.key) }
        }
    }

    /// Records the highest key of a queue, and when the last message of its line was sent.
    mutating func note(_ queue: UInt64, newest: MessageKey, newestSent: UInt64) {
        states[queue, default: QueueState()].newest = newest
        states[queue, default: QueueState()].line.newestSent = newestSent
    }

    mutating func note(_ queue: UInt64, resident: QueueSize) {
        var state = self[queue]
        guard state.resident != resident else { return }
        state.resident = resident
        let isForgotten = state.size.count == 0 && !state.isDirty && states.count > Self.remembered
        states[queue] = isForgotten ? nil : state
        changes.append((queue, state.size))
    }

    mutating func subtract(_ queue: UInt64, _ count: UInt64 = 1, bytes: UInt64) {
        change(queue) { state in
            state.count -= min(state.count, count)
            state.bytes -= min(state.bytes, bytes)
            state.removed += count
        }
    }

    /// Notes that the first positions of a queue are behind all removed rows.
    mutating func notePassed(_ queue: UInt64) { states[queue]?.removed = 0 }

    /// Corrects the size for a message whose content is replaced by another one.
    mutating func replace(_ queue: UInt64, bytes old: UInt64, by new: Int) {
        change(queue) { $0.bytes = $0.bytes - min($0.bytes, old) + UInt64(new) }
    }

    /// Updates the first positions for the rows of a message.
    mutating func place(_ queue: UInt64, _ row: MessageRow, _ key: MessageKey) {
        states[queue]?.place(row, key)
    }

    /// Updates the count of hidden messages for a row of ``RowFamily/visible``.
    mutating func follow(_ message: QueuedKey, _ row: MessageRow, isAdded: Bool) {
        guard states[message.queue]?.hidden != nil else { return }
        let place = (time: row.visibleAt.ordered, major: message.key.major, minor: message.key.minor)
        let isReceived = row.firstReceivedAt != nil
        if isAdded {
            states[message.queue]?.hidden?.add(place, isReceived: isReceived)
        } else {
            states[message.queue]?.hidden?.remove(place, isReceived: isReceived)
        }
        if states[message.queue]?.hidden?.isTooLarge == true { states[message.queue]?.hidden = nil }
    }

    /// Takes out the counts of hidden messages, so that a change of them copies nothing.
    mutating func takeHidden(_ queue: UInt64) -> HiddenMessages? {
        defer { states[queue]?.hidden = nil }
        return states[queue]?.hidden
    }

    /// Puts back the counts of hidden messages.
    mutating func note(_ queue: UInt64, hidden: HiddenMessages) { states[queue]?.hidden = hidden }

    mutating func advance(_ queue: UInt64, firstReady: MessageKey?) {
        states[queue]?.firstReady = firstReady
    }

    mutating func advance(_ queue: UInt64, firstHidden: (time: UInt64, major: UInt64, minor: UInt64)) {
        states[queue]?.firstHidden = firstHidden
    }

    mutating func advance(_ queue: UInt64, firstSent: UInt64) {
        states[queue]?.firstSent = firstSent
    }

    mutating func advance(_ queue: UInt64, unread: MessageKey) {
        change(queue) { $0.line.unread = unread }
    }

    mutating func advance(_ queue: UInt64, firstInLine: MessageKey, sentAt: UInt64) {
        states[queue]?.line.first = firstInLine
        states[queue]?.line.firstSent = sentAt
    }

    /// Has the shard told the size of a queue whose oldest message was looked up.
    mutating func tellSize(of queue: UInt64) { changes.append((queue, self[queue].size)) }

    private mutating func change(_ queue: UInt64, _ body: (inout QueueState) -> Void) {
        let wasDirty = Self.mark(&states[queue, default: QueueState()], body)
        if !wasDirty { dirty.append(queue) }
    }

    private static func mark(_ state: inout QueueState, _ body: (inout QueueState) -> Void) -> Bool {
        body(&state)
        defer { state.isDirty = true }
        return state.isDirty
    }

    /// Adds the changed sizes to a batch before it is written.
    mutating func writeCounts(to batch: RocksBatch) {
        for queue in dirty {
            guard let state = states[queue] else { continue }
            let unread = state.line.unread
            CountRows.write(Self.kind, queue, state.count, unread.major, unread.minor, to: batch)
            CountRows.write(Self.bytesKind, queue, state.count > 0 ? state.bytes : 0, state.count, to: batch)
            changes.append((queue, state.size))
            let isForgotten = state.size.count == 0 && states.count > Self.remembered
            if isForgotten {
                states[queue] = nil
            } else {
                states[queue]?.isDirty = false
                states[queue]?.line.unwritten.removeAll(keepingCapacity: true)
            }
        }
        dirty.removeAll(keepingCapacity: true)
    }
}

extension QueueStates.QueueState {
    /// Starts an empty queue with its first message.
    fileprivate mutating func begin(at key: MessageKey) {
        firstReady = nil
        firstHidden = (.max, .max, .max)
        firstSent = .max
        hidden = nil
        removed = 0
        bytes = 0
        line.firstSent = .max
        // A key below the highest one can only be outside the line, because the line starts after the highest key.
        let next = max(newest.map(\.successor) ?? key, key)
        line.first = next
        line.unread = next
    }
}
