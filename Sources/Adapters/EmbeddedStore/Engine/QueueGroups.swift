import SansIO
import StorePorts

/// The groups of queues in memory: those that changed lately, and for each queue with groups the numbers that give them turns.
///
/// The store serves the group that has waited longest since its last turn, so no group with many messages delays the others.
struct QueueGroups {
    struct Group {
        var row = GroupRow()
        /// The turn that the database has, if the group was ready when it was written.
        var writtenTurn: UInt64?
        /// Whether the database has a row of the group.
        var isWritten = false
        /// Whether the database has the mark ``GroupKeys/returned(_:_:)``.
        var isMarked: Bool = false
        var isDirty = false
    }

    struct Queue {
        /// The last turn that was given out.
        var lastTurn: UInt64 = 0
        /// The turn of the messages without a group, which are served like one group.
        var ungroupedTurn: UInt64 = 0
        /// No group that is ready has an earlier turn.
        var firstTurn: UInt64 = 0
        /// No deduplication is older; the highest number when there is none.
        var firstDeduplication: UInt64 = 0
        /// Covers the numbers of all groups with the mark ``GroupKeys/returned(_:_:)``; nil if there are none.
        var marked: ClosedRange<UInt64>? = 0...UInt64.max
        fileprivate var groups: [UInt64: Group] = [:]
        fileprivate var dirty: [UInt64] = []
        fileprivate var isDirty = false
    }

    /// The kind of the rows with ``Queue/lastTurn`` and ``Queue/ungroupedTurn``.
    static let kind: UInt64 = 5
    /// The number of groups in memory above which all are read again.
    private static let remembered = 1 << 15

    private var queues: [UInt64: Queue] = [:]
    private var dirty: [UInt64] = []
    private var groupCount = 0

    init(_ database: RocksDatabase) throws(StoreError) {
        for (queue, last, more) in try CountRows.load(Self.kind, database) {
            queues[queue] = Queue(lastTurn: last, ungroupedTurn: more.first ?? 0)
        }
    }

    /// Whether a queue has or had messages with groups. Others have none of these rows.
    func isUsed(_ queue: UInt64) -> Bool { !queues.isEmpty && queues[queue] != nil }

    subscript(queue: UInt64) -> Queue { queues[queue] ?? Queue() }

    /// The queues that may have deduplications, in order.
    var remembering: [UInt64] { queues.filter { $0.value.firstDeduplication < .max }.keys.sorted() }

    /// A group, if it is in memory.
    func group(_ number: UInt64, of queue: UInt64) -> GroupRow? { queues[queue]?.groups[number]?.row }

    /// Takes a group that was read from the database; nil for one that is not there.
    mutating func remember(_ row: GroupRow?, _ number: UInt64, of queue: UInt64) {
        var group = Group()
        if let row {
            group.row = row
            group.isWritten = true
            group.isMarked = !row.returnedAhead.isEmpty
            group.writtenTurn = row.isReady ? row.turn : nil
        }
        queues[queue, default: Queue()].groups[number] = group
        groupCount += 1
    }

    /// Changes a group, which must be in memory. A group that had no messages goes behind all others. So does one that `passes`,
    /// because it has had its turn.
    mutating func change(
        _ number: UInt64,
        of queue: UInt64,
        passes: Bool = false,
        _ body: (inout GroupRow) -> Void
    ) {
        change(queue) { state in
            guard var group = state.groups[number] else { return }
            body(&group.row)
            if passes || (group.row.turn == 0 && !group.row.isEmpty) {
                state.lastTurn += 1
                group.row.turn = state.lastTurn
            }
            // The row of the queue exists only with a turn, and tells after a restart that there are groups.
            state.lastTurn = max(1, state.lastTurn)
            if !group.isDirty {
                group.isDirty = true
                state.dirty.append(number)
            }
            state.groups[number] = group
        }
    }

    /// Ends the turn of a group that has no messages any more.
    mutating func release(_ number: UInt64, of queue: UInt64) {
        guard queues[queue]?.groups[number]?.row.isEmpty == true else { return }
        queues[queue]?.groups[number]?.row.turn = 0
        queues[queue]?.groups[number]?.row.first = .last
    }

    /// Puts the messages without a group behind all groups.
    mutating func passUngrouped(of queue: UInt64) {
        change(queue) { state in
            state.lastTurn += 1
            state.ungroupedTurn = state.lastTurn
        }
    }

    mutating func advance(_ queue: UInt64, firstTurn: UInt64) { queues[queue]?.firstTurn = firstTurn }

    mutating func advance(_ queue: UInt64, marked: ClosedRange<UInt64>?) { queues[queue]?.marked = marked }

    mutating func advance(_ queue: UInt64, firstDeduplication: UInt64) {
        queues[queue]?.firstDeduplication = firstDeduplication
    }

    /// Updates the age of the oldest deduplication for a new one.
    mutating func place(_ queue: UInt64, deduplication sentAt: Timestamp) {
        change(queue) { state in
            state.firstDeduplication = min(state.firstDeduplication, sentAt.ordered)
            // The row of the queue exists only with a turn, and tells after a restart that there are deduplications.
            state.lastTurn = max(1, state.lastTurn)
        }
    }

    private mutating func change(_ queue: UInt64, _ body: (inout Queue) -> Void) {
        let wasDirty = Self.mark(&queues[queue, default: Queue()], body)
        if !wasDirty { dirty.append(queue) }
    }

    private static func mark(_ state: inout Queue, _ body: (inout Queue) -> Void) -> Bool {
        body(&state)
        defer { state.isDirty = true }
        return state.isDirty
    }

    /// Forgets the groups of a queue whose rows are being removed.
    mutating func forget(_ queue: UInt64, _ batch: RocksBatch) {
        queues[queue] = nil
        batch.remove(.count, RowKey(Self.kind, queue))
    }

    /// Adds the changed groups to a batch before it is written.
    mutating func write(to batch: RocksBatch) {
        guard !dirty.isEmpty else { return }
        for queue in dirty where queues[queue] != nil { Self.write(queue, &queues[queue, default: Queue()], to: batch) }
        dirty.removeAll(keepingCapacity: true)
        guard groupCount > Self.remembered else { return }
        for queue in queues.keys { queues[queue]?.groups = [:] }
        groupCount = 0
    }

    private static func write(_ queue: UInt64, _ state: inout Queue, to batch: RocksBatch) {
        for number in state.dirty {
            guard var group = state.groups[number] else { continue }
            let turn = group.row.isReady ? group.row.turn : nil
            if turn != group.writtenTurn {
                if let old = group.writtenTurn { batch.remove(.visible, GroupKeys.turn(queue, old)) }
                if let turn {
                    withUnsafeBytes(of: number.bigEndian) { batch.put(.visible, GroupKeys.turn(queue, turn), $0) }
                    state.firstTurn = min(state.firstTurn, turn)
                }
                group.writtenTurn = turn
            }
            let isMarked = !group.row.returnedAhead.isEmpty
            if isMarked {
                batch.put(.visible, GroupKeys.returned(queue, number), [])
                let known = state.marked ?? number...number
                state.marked = min(known.lowerBound, number)...max(known.upperBound, number)
            } else if group.isMarked {
                batch.remove(.visible, GroupKeys.returned(queue, number))
            }
            group.isMarked = isMarked
            if group.row.isKept {
                batch.put(.message, GroupKeys.group(queue, number), group.row.encoded)
            } else if group.isWritten {
                batch.remove(.message, GroupKeys.group(queue, number))
            }
            group.isWritten = group.row.isKept
            group.isDirty = false
            state.groups[number] = group
        }
        state.dirty.removeAll(keepingCapacity: true)
        state.isDirty = false
        CountRows.write(kind, queue, state.lastTurn, state.ungroupedTurn, to: batch)
    }
}
