import SansIO
import StorePorts

/// The groups of a queue in memory, and whose turn it is.
struct MemoryGroups {
    private struct Group {
        var waiting = OrderedMap<MessageKey, Void>()
        var inFlight = 0
        var turn: UInt64 = 0
        var isOrdered = false
        /// The messages of an ordered group that were never received and are not visible yet.
        var delayed = 0
        /// When the last delayed message becomes visible.
        var delayedUntil = Timestamp.zero
        var received: ReceivedKeys = ReceivedKeys()

        var isEmpty: Bool { waiting.count + inFlight == 0 }
        var isReady: Bool { waiting.count > 0 && (!isOrdered || inFlight == 0) }
    }

    private var groups: [UInt64: Group] = [:]
    /// The groups that are ready, by their turns.
    private var turns = OrderedMap<UInt64, UInt64>()
    /// The messages that are visible again ahead of those in flight, by group.
    private var returned: OrderedMap<UInt64, [MessageKey]> = OrderedMap()
    private var lastTurn: UInt64 = 0
    /// The turn of the messages without a group, which are served like one group.
    private(set) var ungroupedTurn: UInt64 = 0

    /// The group that is served next.
    var next: (turn: UInt64, number: UInt64, isOrdered: Bool)? {
        turns.first(1).first.map { ($0.key, $0.value, groups[$0.value]?.isOrdered ?? false) }
    }

    /// The messages that a receive takes when no group is ready.
    var nextReturned: [MessageKey]? { returned.first(1).first?.value }

    /// Whether an ordered group has messages.
    func isOccupied(_ group: UInt64) -> Bool { groups[group].map { !$0.isEmpty || $0.delayed > 0 } ?? false }

    func first(of group: UInt64) -> MessageKey? { groups[group]?.waiting.firstKey }

    /// When the last delayed message of an ordered group becomes visible; nil when none is delayed.
    func delayedUntil(_ group: UInt64) -> Timestamp? {
        groups[group].flatMap { $0.delayed > 0 ? $0.delayedUntil : nil }
    }

    /// Follows a change of a message.
    mutating func follow(_ key: MessageKey, from before: MemoryStoreState.Message?, to after: MemoryStoreState.Message?)
    {
        for (message, isAdded) in [(before, false), (after, true)] {
            guard let message, let group = message.group else { continue }
            var state = groups[group.number] ?? Group()
            state.isOrdered = group.isOrdered
            state.received.remove(key)
            if isAdded, group.isOrdered, message.firstReceivedAt != nil {
                state.received.insert(key, isInFlight: message.visibleAt != .ready)
            }
            if message.visibleAt == .ready {
                state.waiting.set(isAdded ? () : nil, for: key)
            } else if message.firstReceivedAt != nil {
                state.inFlight += isAdded ? 1 : -1
            } else if group.isOrdered {
                if isAdded {
                    state.delayedUntil =
                        state.delayed > 0 ? max(state.delayedUntil, message.visibleAt) : message.visibleAt
                }
                state.delayed += isAdded ? 1 : -1
            }
            groups[group.number] = state
        }
        for number in Set([before?.group?.number, after?.group?.number].compactMap(\.self)) { settle(number) }
    }

    /// Puts a group behind all others, after a receive has taken messages of it.
    mutating func pass(_ number: UInt64) {
        guard let turn = groups[number]?.turn else { return }
        turns.set(nil, for: turn)
        groups[number]?.turn = 0
        settle(number)
    }

    /// Puts the messages without a group behind all groups.
    mutating func passUngrouped() {
        lastTurn += 1
        ungroupedTurn = lastTurn
    }

    private mutating func settle(_ number: UInt64) {
        guard var group = groups[number] else { return }
        if group.turn == 0, !group.isEmpty {
            lastTurn += 1
            group.turn = lastTurn
        }
        turns.set(group.isReady ? number : nil, for: group.turn)
        let ahead = group.received.ahead(ofInFlight: group.inFlight)
        returned.set(ahead.isEmpty ? nil : ahead, for: number)
        if group.isEmpty { group.turn = 0 }
        groups[number] = group.isEmpty && group.delayed == 0 ? nil : group
    }
}

/// The messages that a queue remembers, so that it does not take repetitions.
struct MemoryDeduplications {
    struct Message {
        var sentAt: Timestamp
        var key: MessageKey
        var id: WordPair
    }

    private var deduplications: [WordPair: Message] = [:]
    private var limit = 4_096

    /// All of them, in the order of their times.
    var all: [RememberedMessage] {
        let messages = deduplications.map { digest, message in
            RememberedMessage(Deduplication(digest: digest, id: message.id), sentAt: message.sentAt, key: message.key)
        }
        return messages.sorted { Self.isBefore($0, $1) }
    }

    static func isBefore(_ left: RememberedMessage, _ right: RememberedMessage) -> Bool {
        let (first, second) = (left.deduplication.digest, right.deduplication.digest)
        return (left.sentAt, first.high, first.low) < (right.sentAt, second.high, second.low)
    }

    subscript(digest: WordPair) -> Message? {
        get { deduplications[digest] }
        set {
            deduplications[digest] = newValue
            guard deduplications.count > limit, let newValue else { return }
            deduplications = deduplications.filter { newValue.sentAt < $0.value.sentAt + Deduplication.period }
            limit = max(4_096, 2 * deduplications.count)
        }
    }
}
