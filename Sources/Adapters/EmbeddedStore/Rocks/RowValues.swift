import SansIO
import StorePorts

/// The small row of a parked delivery. The event's bytes have a row of their own, which is not rewritten.
struct ParkedRow: Equatable {
    var due: Timestamp
    var attempts: UInt32
    var acceptedAt: Timestamp
    var state: [UInt8]
    /// The size of the event. Nil in rows of earlier releases, and in rows of spilled events.
    var eventBytes: UInt32?

    /// A flag in the field of the attempts: the size of the event follows.
    private static let hasBytes: UInt32 = 1 << 31

    init(due: Timestamp, attempts: UInt32, acceptedAt: Timestamp, state: [UInt8], eventBytes: UInt32? = nil) {
        self.due = due
        self.attempts = attempts
        self.acceptedAt = acceptedAt
        self.state = state
        self.eventBytes = eventBytes
    }

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = RawReader(bytes)
        guard let due = reader.take(Int64.self), let attempts = reader.take(UInt32.self),
            let acceptedAt = reader.take(Int64.self)
        else { return nil }
        if attempts & Self.hasBytes != 0 {
            guard let bytes = reader.take(UInt32.self) else { return nil }
            eventBytes = bytes
        }
        guard let state = reader.take(count: reader.remaining) else { return nil }
        self.due = Timestamp(milliseconds: due)
        self.attempts = attempts & ~Self.hasBytes
        self.acceptedAt = Timestamp(milliseconds: acceptedAt)
        self.state = Array(state)
    }

    var encoded: [UInt8] {
        let size = (eventBytes == nil ? 20 : 24) + state.count
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(due.milliseconds)
            writer.put(min(attempts, ~Self.hasBytes) | (eventBytes == nil ? 0 : Self.hasBytes))
            writer.put(acceptedAt.milliseconds)
            if let eventBytes { writer.put(eventBytes) }
            writer.put(state)
            count = size
        }
    }
}

/// The small row of a queue's message. The content has a row of its own. A message of the line has no small row until it is
/// received.
struct MessageRow: Equatable {
    /// When the message becomes visible; ``SansIO/Timestamp/ready`` once it is.
    var visibleAt: Timestamp
    var receiveCount: UInt32
    /// How many of the receipts were in other queues.
    var earlierReceipts: UInt32 = 0
    /// When this queue handed the message out first, or nil.
    var firstReceivedAt: Timestamp?
    var sentAt: Timestamp
    var group: MessageGroup?
    /// Whether the content is in the line, which is in the order of sending.
    var isInLine = false
    /// The size of the content. Nil in rows of earlier releases.
    var contentBytes: UInt32?

    private static let received: UInt8 = 1
    private static let inLine: UInt8 = 2
    /// The size of the content follows.
    private static let hasBytes: UInt8 = 4
    /// The receipts in other queues follow. Earlier releases do not read them.
    private static let hasEarlierReceipts: UInt8 = 8
    /// The number of the group follows.
    private static let hasGroup: UInt8 = 16
    private static let isOrdered: UInt8 = 32

    /// The state of an unreceived message of the line.
    init(unreadSentAt sentAt: Timestamp, contentBytes: Int) {
        self.init(visibleAt: .ready, receiveCount: 0, firstReceivedAt: nil, sentAt: sentAt)
        isInLine = true
        self.contentBytes = UInt32(clamping: contentBytes)
    }

    init(visibleAt: Timestamp, receiveCount: UInt32, firstReceivedAt: Timestamp?, sentAt: Timestamp) {
        self.visibleAt = visibleAt
        self.receiveCount = receiveCount
        self.firstReceivedAt = firstReceivedAt
        self.sentAt = sentAt
    }

    init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = RawReader(bytes)
        guard let visibleAt = reader.take(Int64.self), let receiveCount = reader.take(UInt32.self),
            let flags = reader.take(UInt8.self), let firstReceivedAt = reader.take(Int64.self),
            let sentAt = reader.take(Int64.self)
        else { return nil }
        self.visibleAt = Timestamp(milliseconds: visibleAt)
        self.receiveCount = receiveCount
        self.firstReceivedAt = flags & Self.received != 0 ? Timestamp(milliseconds: firstReceivedAt) : nil
        self.sentAt = Timestamp(milliseconds: sentAt)
        isInLine = flags & Self.inLine != 0
        if flags & Self.hasBytes != 0 {
            guard let bytes = reader.take(UInt32.self) else { return nil }
            contentBytes = bytes
        }
        if flags & Self.hasEarlierReceipts != 0 {
            guard let count = reader.take(UInt32.self) else { return nil }
            earlierReceipts = count
        }
        if flags & Self.hasGroup != 0 {
            guard let number = reader.take(UInt64.self) else { return nil }
            group = MessageGroup(number: number, isOrdered: flags & Self.isOrdered != 0)
        }
    }

    var encoded: [UInt8] {
        let size = 29 + (contentBytes == nil ? 0 : 4) + (earlierReceipts == 0 ? 0 : 4) + (group == nil ? 0 : 8)
        let more =
            (isInLine ? Self.inLine : 0) | (contentBytes == nil ? 0 : Self.hasBytes)
            | (earlierReceipts == 0 ? 0 : Self.hasEarlierReceipts)
            | (group == nil ? 0 : Self.hasGroup) | (group?.isOrdered == true ? Self.isOrdered : 0)
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            guard let start = buffer.baseAddress else { return }
            var writer = RawWriter(UnsafeMutableRawPointer(start))
            writer.put(visibleAt.milliseconds)
            writer.put(receiveCount)
            writer.put((firstReceivedAt == nil ? 0 : Self.received) | more)
            writer.put(firstReceivedAt?.milliseconds ?? 0)
            writer.put(sentAt.milliseconds)
            if let contentBytes { writer.put(contentBytes) }
            if earlierReceipts != 0 { writer.put(earlierReceipts) }
            if let group { writer.put(group.number) }
            count = size
        }
    }

    /// Whether the message has only its row in the line.
    var isUnread: Bool { isInLine && firstReceivedAt == nil }

    /// The receipts in this queue, which decide about the move to its dead-letter queue (spec: control §13.3).
    var receiptsHere: UInt32 { firstReceivedAt == nil ? 0 : receiveCount - min(receiveCount, earlierReceipts) }
}

extension Timestamp {
    /// Stands for the time of a visible message, so that visible messages are in the order of their keys, before all hidden ones.
    /// For earlier releases, it is a time in the past.
    static let ready = Timestamp(milliseconds: -1 << 40)
}

/// One message of one queue.
struct QueuedKey: Hashable {
    var queue: UInt64
    var key: MessageKey

    var row: RowKey { RowKey(queue, key.major, key.minor) }

    /// The key of its content in the line.
    func line(sentAt: Timestamp) -> RowKey { RowKey(queue, key.major, key.minor, sentAt.ordered) }
}

/// Changes of small rows in the unwritten batch: the new row, or nil if the row is removed.
struct RowOverlay {
    var parked: [DeliveryRef: ParkedRow?] = [:]
    var messages: [QueuedKey: MessageRow?] = [:]
    var deduplications: [QueuedDeduplication: DeduplicationRow?] = [:]
    var archiveDays: [ArchiveDayRow.Key: ArchiveDayRow] = [:]

    mutating func removeAll() {
        if !archiveDays.isEmpty { archiveDays.removeAll(keepingCapacity: true) }
        if !deduplications.isEmpty { deduplications.removeAll(keepingCapacity: deduplications.count <= 4096) }
        if !parked.isEmpty { parked.removeAll(keepingCapacity: parked.count <= 4096) }
        if !messages.isEmpty { messages.removeAll(keepingCapacity: messages.count <= 4096) }
    }
}

/// Rows of parked deliveries that were read for an attempt. Most attempts end soon, and then the row is needed again.
struct RecentParkedRows {
    private static let limit = 1 << 13
    private var rows: [DeliveryRef: ParkedRow] = [:]

    subscript(ref: DeliveryRef) -> ParkedRow? { rows.isEmpty ? nil : rows[ref] }

    mutating func insert(_ ref: DeliveryRef, _ row: ParkedRow) {
        // The attempts of these rows take long.
        if rows.count >= Self.limit { rows.removeAll(keepingCapacity: true) }
        rows[ref] = row
    }

    mutating func remove(_ ref: DeliveryRef) {
        if !rows.isEmpty { rows[ref] = nil }
    }

    mutating func removeAll() {
        if !rows.isEmpty { rows.removeAll(keepingCapacity: true) }
    }
}
