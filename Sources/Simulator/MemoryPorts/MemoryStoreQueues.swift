import SansIO
import StorePorts

extension MemoryStoreState {
    mutating func send(_ send: QueueSend) -> [RepeatedMessage] {
        var repeated: [RepeatedMessage] = []
        for (index, message) in send.messages.enumerated() {
            if let deduplication = message.deduplication {
                let known = deduplications[send.queue]?[deduplication.digest]
                if let known, message.sentAt < known.sentAt + Deduplication.period {
                    repeated.append(RepeatedMessage(index: index, first: known.key, id: known.id))
                    continue
                }
                let new = MemoryDeduplications.Message(sentAt: message.sentAt, key: message.key, id: deduplication.id)
                change(new, at: deduplication.digest, in: send.queue)
            }
            if send.mayRepeat, queues[send.queue]?[message.key] != nil { continue }
            let row = Message(
                sentAt: message.sentAt,
                visibleAt: visibleAt(message, in: send.queue),
                receiveCount: message.receiveCount,
                earlierReceipts: message.earlierReceipts,
                firstReceivedAt: message.firstReceivedAt,
                group: message.group,
                content: message.content
            )
            change(row, at: message.key, in: send.queue)
        }
        // Only an expected revision can make this fail.
        if let row = send.row { try? configure([ConfigurationChange(key: row.key, value: row.value)]) }
        return repeated
    }

    /// When a new message becomes visible. In an ordered group, it stays behind a delayed message.
    private func visibleAt(_ message: QueueMessage, in queue: UInt64) -> Timestamp {
        if let group = message.group, group.isOrdered, message.firstReceivedAt == nil,
            let delayedUntil = groups[queue]?.delayedUntil(group.number)
        {
            return max(message.visibleAt, delayedUntil)
        }
        return message.visibleAt > message.sentAt ? message.visibleAt : .ready
    }

    mutating func receive(
        _ queue: UInt64,
        now: Timestamp,
        limit: Int,
        hiddenUntil: Timestamp,
        redrive: QueueRedrive?
    ) -> QueueReceipt {
        guard limit > 0 else { return QueueReceipt(messages: []) }
        if hiddenUntil > now { returnVisible(queue, now, except: []) }
        var receiving = MemoryReceiving(
            queue: queue,
            now: now,
            limit: limit,
            hiddenUntil: hiddenUntil,
            redrive: redrive
        )
        takeVisible(&receiving)
        if hiddenUntil <= now, receiving.isOpen {
            let firstCount: Int = receiving.receipt.messages.count
            returnVisible(queue, now, except: receiving.receipt.messages)
            takeVisible(&receiving)
            if !receiving.hasGroups { receiving.receipt.sortMessages(after: firstCount) }
        }
        var receipt = receiving.receipt
        if receipt.messages.count < limit {
            receipt.nextVisibleAt = receiving.endsEarly ? now : queues[queue]?.earliestTime(after: .ready)
        }
        return receipt
    }

    private mutating func takeVisible(_ receiving: inout MemoryReceiving) {
        let queue: UInt64 = receiving.queue
        while receiving.isOpen {
            let ungrouped = first(of: nil, in: queue)
            let group = groups[queue]?.next
            if ungrouped != nil, groups[queue]?.ungroupedTurn ?? 0 < group?.turn ?? .max {
                takeTurn(of: nil, isOrdered: false, &receiving)
                groups[queue]?.passUngrouped()
            } else if let group {
                takeTurn(of: group.number, isOrdered: group.isOrdered, &receiving)
                groups[queue]?.pass(group.number)
            } else if let keys = groups[queue]?.nextReturned {
                for key in keys where receiving.isOpen {
                    if let message = queues[queue]?[key] { take(message, key, &receiving) }
                }
            } else {
                break
            }
        }
    }

    /// The first visible message of a group, or of those without a group.
    private func first(of group: UInt64?, in queue: UInt64) -> (key: MessageKey, value: Message)? {
        guard let group else { return queues[queue]?.earliest(1, from: .ready, until: .ready).first }
        return groups[queue]?.first(of: group).flatMap { key in queues[queue]?[key].map { (key, $0) } }
    }

    /// Takes one message, or as many as possible if they must be in order.
    private mutating func takeTurn(of group: UInt64?, isOrdered: Bool, _ receiving: inout MemoryReceiving) {
        let before = receiving.receipt.messages.count
        while receiving.isOpen, isOrdered || receiving.receipt.messages.count == before,
            let (key, message) = first(of: group, in: receiving.queue)
        {
            take(message, key, &receiving)
        }
    }

    private mutating func take(_ row: Message, _ key: MessageKey, _ receiving: inout MemoryReceiving) {
        var message = row
        let queue = receiving.queue
        let receipts = row.firstReceivedAt == nil ? 0 : row.receiveCount - row.earlierReceipts
        if let redrive = receiving.redrive, receipts >= redrive.maxReceiveCount, redrive.deadLetterQueue != queue {
            message.visibleAt = .ready
            message.firstReceivedAt = nil
            change(Message?.none, at: key, in: queue)
            change(message, at: key, in: redrive.deadLetterQueue)
            receiving.receipt.redriven.append(key)
            receiving.movedBytes += message.content.plaintextCount
            return
        }
        if row.firstReceivedAt == nil { message.earlierReceipts = row.receiveCount }
        if row.group != nil { receiving.hasGroups = true }
        receiving.takenBytes += message.content.plaintextCount
        message.receiveCount &+= 1
        message.firstReceivedAt = message.firstReceivedAt ?? receiving.now
        message.visibleAt = receiving.hiddenUntil
        change(message, at: key, in: queue)
        receiving.receipt.messages.append(
            ReceivedMessage(
                key: key,
                sentAt: message.sentAt,
                receiveCount: message.receiveCount,
                firstReceivedAt: message.firstReceivedAt ?? receiving.now,
                content: message.content
            )
        )
    }

    /// Returns messages to their places in the queue whose time has come, except those that this receive has taken.
    private mutating func returnVisible(_ queue: UInt64, _ now: Timestamp, except taken: [ReceivedMessage]) {
        let start = Timestamp.ready + .milliseconds(1)
        for (key, hidden) in queues[queue]?.earliest(.max, from: start, until: now) ?? [] {
            guard !taken.contains(where: { $0.key == key }) else { continue }
            var message = hidden
            message.visibleAt = .ready
            change(message, at: key, in: queue)
        }
    }

    mutating func delete(
        _ queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp
    ) -> [MessageDeletion.Outcome] {
        messages.map { deletion in
            guard let message = queues[queue]?[deletion.key] else { return .missing }
            if let receipt = deletion.receipt, message.receiveCount != receipt || message.visibleAt <= now {
                return .expired
            }
            change(Message?.none, at: deletion.key, in: queue)
            return .deleted
        }
    }

    mutating func changeVisibility(
        _ queue: UInt64,
        _ key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp
    ) -> Bool {
        guard var message = queues[queue]?[key], message.firstReceivedAt != nil else { return false }
        if let receipt, message.receiveCount != receipt { return false }
        message.visibleAt = visibleAt > now ? visibleAt : .ready
        change(message, at: key, in: queue)
        return true
    }

    mutating func changeDelay(_ queue: UInt64, to delay: Duration, now: Timestamp) {
        var changed: [(key: MessageKey, message: Message)] = []
        queues[queue]?.rows.visit { key, message in
            guard message.group?.isOrdered == true, message.firstReceivedAt == nil, message.receiveCount == 0,
                message.visibleAt > now || message.sentAt + delay > now && delay > .zero
            else { return }
            changed.append((key, message))
        }
        // All of them leave first, so that their groups forget the former delay.
        for (key, _) in changed { change(Message?.none, at: key, in: queue) }
        for (key, var message) in changed {
            message.visibleAt = message.sentAt + delay
            change(message, at: key, in: queue)
        }
    }

    mutating func expireMessages(_ queue: UInt64, sentBefore: Timestamp) -> UInt64 {
        var old: [MessageKey] = []
        queues[queue]?.rows.visit { key, message in
            if message.sentAt < sentBefore { old.append(key) }
        }
        for key in old { change(Message?.none, at: key, in: queue) }
        return UInt64(old.count)
    }

    mutating func moveMessages(_ queue: UInt64, _ sentBefore: Timestamp, to destination: UInt64, now: Timestamp)
        -> MovedMessages
    {
        var old: [(key: MessageKey, content: [UInt8])] = []
        var bytes: Int = 0
        var moved: MovedMessages = MovedMessages(count: 0, bytes: 0)
        queues[queue]?.rows.visit { key, message in
            guard !moved.mayHaveMore, message.sentAt < sentBefore else { return }
            old.append((key, message.content))
            bytes += message.content.plaintextCount
            moved = MovedMessages(count: moved.count + 1, bytes: bytes)
        }
        for (key, content) in old {
            change(Message?.none, at: key, in: queue)
            let message: QueueMessage = QueueMessage(key: key, sentAt: now, visibleAt: now, content: content)
            _ = send(QueueSend(queue: destination, messages: [message], durable: false))
        }
        return moved
    }

    func messages(_ queue: UInt64, after: MessageKey?, limit: Int, bytes: UInt64) -> [QueueMessage] {
        let isBeyond = { (key: MessageKey) in after.map { key > $0 } ?? true }
        let rows = queues[queue]?.rows.first(limit, beyond: isBeyond) { _, _ in true } ?? []
        var size: UInt64 = 0
        let fitting = rows.prefix { _, row in
            size += UInt64(row.content.plaintextCount)
            return size <= bytes
        }
        return rows.prefix(max(1, fitting.count)).map { key, row in
            QueueMessage(
                key: key,
                sentAt: row.sentAt,
                visibleAt: row.visibleAt == .ready ? row.sentAt : row.visibleAt,
                receiveCount: row.receiveCount,
                earlierReceipts: row.firstReceivedAt == nil ? 0 : row.earlierReceipts,
                firstReceivedAt: row.firstReceivedAt,
                group: row.group,
                content: row.content
            )
        }
    }

    func remembered(
        _ queue: UInt64,
        since: Timestamp,
        after: RememberedMessage?,
        limit: Int
    ) -> [RememberedMessage] {
        let known = (deduplications[queue]?.all ?? []).drop { message in
            message.sentAt < since || after.map { !MemoryDeduplications.isBefore($0, message) } ?? false
        }
        return Array(known.prefix(limit))
    }

    mutating func remember(_ messages: [RememberedMessage], _ queue: UInt64) {
        for message in messages {
            let id = message.deduplication.id
            let known = MemoryDeduplications.Message(sentAt: message.sentAt, key: message.key, id: id)
            change(known, at: message.deduplication.digest, in: queue)
        }
    }

    func counts(_ queue: UInt64, now: Timestamp) -> QueueCounts {
        var counts = QueueCounts(visible: 0, inFlight: 0, delayed: 0)
        queues[queue]?.rows.visit { _, message in
            if message.visibleAt <= now {
                counts.visible += 1
            } else if message.firstReceivedAt != nil {
                counts.inFlight += 1
            } else {
                counts.delayed += 1
            }
        }
        return counts
    }
}

/// A receive under way.
private struct MemoryReceiving {
    let queue: UInt64
    let now: Timestamp
    let limit: Int
    let hiddenUntil: Timestamp
    let redrive: QueueRedrive?
    var receipt = QueueReceipt(messages: [])
    var movedBytes = 0
    var takenBytes: Int = 0
    var hasGroups: Bool = false

    var endsEarly: Bool { movedBytes >= QueueRedrive.bytesPerReceive || receipt.isLarge(with: takenBytes) }
    var isOpen: Bool { receipt.messages.count < limit && !endsEarly }
}

extension Timestamp {
    /// Stands for the time of a visible message.
    static let ready = Timestamp(milliseconds: -1 << 40)
    /// The same for a message with a group.
    static let readyInGroup = Timestamp(milliseconds: (-1 << 40) - 1)
}
