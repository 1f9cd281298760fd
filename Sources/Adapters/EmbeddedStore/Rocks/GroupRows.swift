import SansIO
import StorePorts

/// A group of messages, as its row describes it.
struct GroupRow: Equatable {
    /// The messages that are visible. Each has a row of its own in the order of the group.
    var waiting: UInt64 = 0
    /// The messages that consumers hold.
    var inFlight: UInt64 = 0
    /// The group's place among the others: the one with the lowest turn is served next. Zero for a group without messages.
    var turn: UInt64 = 0
    /// No visible message has a lower key.
    var first = MessageKey.last
    var isOrdered = false
    /// The messages of an ordered group that were never received and are not visible yet.
    var delayed: UInt64 = 0
    /// When the last delayed message becomes visible.
    var delayedUntil = Timestamp.zero
    /// Stored at the end of the row. Release 0.1.0 skips the keys, and drops them when it changes the group.
    var received: ReceivedKeys = ReceivedKeys()

    private static let byteCount = 41
    /// Only a group with delayed or received messages has the last two numbers.
    private static let delayedByteCount = 57
    private static let bytesPerKey: Int = 17

    init() {}

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = RawReader(bytes)
        guard let isOrdered = reader.take(UInt8.self), let waiting = reader.take(UInt64.self),
            let inFlight = reader.take(UInt64.self), let turn = reader.take(UInt64.self),
            let major = reader.take(UInt64.self), let minor = reader.take(UInt64.self)
        else { return nil }
        self.isOrdered = isOrdered == 1
        self.waiting = waiting
        self.inFlight = inFlight
        self.turn = turn
        first = MessageKey(major: major, minor: minor)
        if let delayed = reader.take(UInt64.self), let delayedUntil = reader.take(Int64.self) {
            self.delayed = delayed
            self.delayedUntil = Timestamp(milliseconds: delayedUntil)
        }
        while let flag = reader.take(UInt8.self), let major = reader.take(UInt64.self),
            let minor = reader.take(UInt64.self)
        {
            received.insert(MessageKey(major: major, minor: minor), isInFlight: flag == 1)
        }
    }

    var encoded: [UInt8] {
        let size = Self.delayedByteCount + received.count * Self.bytesPerKey
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(UInt8(isOrdered ? 1 : 0))
            for number in [waiting, inFlight, turn, first.major, first.minor] { writer.put(number) }
            count = Self.byteCount
            guard delayed > 0 || received.count > 0 else { return }
            writer.put(delayed)
            writer.put(delayedUntil.milliseconds)
            for (index, key) in (received.inFlight + received.returned).enumerated() {
                writer.put(UInt8(index < received.inFlight.count ? 1 : 0))
                writer.put(key.major)
                writer.put(key.minor)
            }
            count = size
        }
    }

    /// Counts a message. Only an ordered group counts delayed ones.
    mutating func add(_ key: MessageKey, _ message: MessageRow, of group: MessageGroup) {
        isOrdered = group.isOrdered
        if isOrdered, message.firstReceivedAt != nil { received.insert(key, isInFlight: message.visibleAt != .ready) }
        if message.visibleAt == .ready {
            waiting += 1
            first = min(first, key)
        } else if message.firstReceivedAt != nil {
            inFlight += 1
        } else if isOrdered {
            delayedUntil = delayed > 0 ? max(delayedUntil, message.visibleAt) : message.visibleAt
            delayed += 1
        }
    }

    /// Whether no message is visible or in flight. Such a group has no turn.
    var isEmpty: Bool { waiting == 0 && inFlight == 0 }

    /// Whether the database has a row of the group.
    var isKept: Bool { !isEmpty || delayed > 0 }

    /// Whether a receive may take messages of the group.
    var isReady: Bool { waiting > 0 && (!isOrdered || inFlight == 0) }

    /// The messages that a receive may take although the group is not ready.
    var returnedAhead: [MessageKey] { received.ahead(ofInFlight: Int(clamping: inFlight)) }
}

/// The message that a queue remembers for a deduplication.
struct DeduplicationRow: Equatable {
    var sentAt: Timestamp
    var key: MessageKey
    var id: WordPair

    static let byteCount = 40

    init(sentAt: Timestamp, key: MessageKey, id: WordPair) {
        self.sentAt = sentAt
        self.key = key
        self.id = id
    }

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = RawReader(bytes)
        guard let sentAt = reader.take(Int64.self), let major = reader.take(UInt64.self),
            let minor = reader.take(UInt64.self), let high = reader.take(UInt64.self),
            let low = reader.take(UInt64.self)
        else { return nil }
        self.init(
            sentAt: Timestamp(milliseconds: sentAt),
            key: MessageKey(major: major, minor: minor),
            id: WordPair(high, low)
        )
    }

    var encoded: [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Self.byteCount) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(sentAt.milliseconds)
            for number in [key.major, key.minor, id.high, id.low] { writer.put(number) }
            count = Self.byteCount
        }
    }
}

/// The keys of the rows for groups and deduplications. They are in the families of the messages, under owners that no queue has: the
/// queue's number with one of the two highest bits.
enum GroupKeys {
    /// The owner of a queue's groups, and of their messages.
    static func groups(_ queue: UInt64) -> UInt64 { queue | 1 << 63 }
    /// The owner of a queue's turns, and of its deduplications.
    static func turns(_ queue: UInt64) -> UInt64 { queue | 1 << 62 }

    /// The queue of an owner.
    static func queue(of owner: UInt64) -> UInt64 { owner & (1 << 62 - 1) }

    /// In the family `message`: ``GroupRow``.
    static func group(_ queue: UInt64, _ number: UInt64) -> RowKey { RowKey(groups(queue), number) }

    /// In the family `visible`: nothing. The visible messages of a group in order.
    static func message(_ queue: UInt64, _ number: UInt64, _ key: MessageKey) -> RowKey {
        RowKey(groups(queue), number, key.major, key.minor)
    }

    /// In the family `visible`: the number of the group that has this turn. Only groups that are ready have one.
    static func turn(_ queue: UInt64, _ turn: UInt64) -> RowKey { RowKey(turns(queue), turn) }

    /// In the family `visible`: nothing. Marks a group with ``GroupRow/returnedAhead``. The key sorts after all turns, where release
    /// 0.1.0 neither reads nor updates it, so a mark may be stale.
    static func returned(_ queue: UInt64, _ number: UInt64) -> RowKey { RowKey(turns(queue), .max, number) }

    /// In the family `message`: ``DeduplicationRow``.
    static func deduplication(_ queue: UInt64, _ digest: WordPair) -> RowKey {
        RowKey(turns(queue), digest.high, digest.low)
    }

    /// In the family `age`: nothing. The deduplications by age.
    static func deduplicationAge(_ queue: UInt64, _ sentAt: Timestamp, _ digest: WordPair) -> RowKey {
        RowKey(turns(queue), sentAt.ordered, digest.high, digest.low)
    }

    /// All ranges with rows of a queue's groups and deduplications.
    static func ranges(_ queue: UInt64) -> [(family: RowFamily, owner: UInt64)] {
        [
            (.message, groups(queue)), (.visible, groups(queue)), (.visible, turns(queue)), (.message, turns(queue)),
            (.age, turns(queue)),
        ]
    }
}

/// One deduplication of one queue.
struct QueuedDeduplication: Hashable {
    var queue: UInt64
    var digest: WordPair
}
