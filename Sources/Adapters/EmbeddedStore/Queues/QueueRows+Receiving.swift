import SansIO
import StorePorts

/// A receive under way.
struct QueueReceiving {
    /// The maximum of messages that one receive moves to the dead-letter queue, so that it does not delay other operations.
    private static let redriveLimit = 1000

    let queue: UInt64
    let now: Timestamp
    let limit: Int
    let hiddenUntil: Timestamp
    let redrive: QueueRedrive?
    var receipt = QueueReceipt(messages: [])
    var movedBytes = 0
    var takenBytes: Int = 0
    /// Whether hidden messages whose time has come return to their places first.
    var returnsDue: Bool = true
    /// Whether it has taken a message with a group.
    var hasGroups: Bool = false

    /// Whether the receive has taken as much as it may, or has moved as much to the dead-letter queue.
    var endsEarly: Bool {
        receipt.redriven.count >= Self.redriveLimit || movedBytes >= QueueRedrive.bytesPerReceive
            || receipt.isLarge(with: takenBytes)
    }

    /// Whether the receive may take another message.
    var isOpen: Bool { receipt.messages.count < limit && !endsEarly }
}

/// Receiving as rows.
extension RocksEngine {
    /// The maximum of messages that one receive returns to their places. The next one goes on.
    private static let returnLimit = 256

    func receive(
        queue: UInt64,
        now: Timestamp,
        limit: Int,
        hiddenUntil: Timestamp,
        redrive: QueueRedrive?
    ) throws(StoreError) -> QueueReceipt {
        var receiving = QueueReceiving(
            queue: queue,
            now: now,
            limit: limit,
            hiddenUntil: hiddenUntil,
            redrive: redrive
        )
        guard limit > 0 else { return receiving.receipt }
        try spillResidents(of: queue, through: residents[queue]?.lastTimedOut(at: now))
        // A receive that hides nothing would otherwise find the same messages each time.
        receiving.returnsDue = hiddenUntil > now
        guard try takeVisible(&receiving), !receiving.returnsDue, receiving.isOpen else { return receiving.receipt }
        let firstCount: Int = receiving.receipt.messages.count
        try flush()
        receiving.returnsDue = true
        receiving.receipt.nextVisibleAt = nil
        _ = try takeVisible(&receiving)
        if !receiving.hasGroups { receiving.receipt.sortMessages(after: firstCount) }
        return receiving.receipt
    }

    /// Returns false if it stopped at a corrupt block.
    private func takeVisible(_ receiving: inout QueueReceiving) throws(StoreError) -> Bool {
        if queues[receiving.queue].count > 0, try !takeRows(&receiving) { return false }
        takeResidents(&receiving)
        return true
    }

    /// Takes the visible messages that have rows. Returns false if it stopped at a corrupt block.
    private func takeRows(_ receiving: inout QueueReceiving) throws(StoreError) -> Bool {
        let (queue, now) = (receiving.queue, receiving.now)
        if let redrive = receiving.redrive { try spillResidents(of: redrive.deadLetterQueue) }
        if !batch.isEmpty, try fillFromLine(&receiving) { return true }
        try flush(before: .queue(queue))
        try passRemoved(of: queue)
        if receiving.returnsDue, try returnVisible(queue, now, except: receiving.receipt.messages) { try flush() }
        var walk = QueueWalk(queue, queues[queue], try database)
        if groups.isUsed(queue) {
            try takeInTurn(&receiving, &walk)
            try takeReturned(&receiving)
        } else {
            while receiving.isOpen, walk.head != nil { try takeNext(&receiving, &walk) }
        }
        do throws(StoreError) { try walk.check() } catch {
            guard error.code == .corrupt, !receiving.receipt.messages.isEmpty else { throw error }
            // The messages before a corrupt block are delivered. The next receive gets the error.
            noteCorruption(error)
            receiving.receipt.nextVisibleAt = now
            return false
        }
        // All rows before the position of the walk were received or moved.
        queues.advance(queue, firstReady: walk.firstReady)
        if receiving.receipt.messages.count < receiving.limit {
            let waiting = receiving.endsEarly ? now : try nextVisible(receiving)
            let hidden = receiving.receipt.messages.isEmpty ? nil : receiving.hiddenUntil
            receiving.receipt.nextVisibleAt = [waiting, hidden].compactMap { $0 }.min()
        }
        return true
    }

    /// Fills a receive with messages that were never received, without writing the batch first. So concurrent receives share one write,
    /// and in a cell one commit. Returns false, and changes nothing, if the unwritten rows could affect the result.
    private func fillFromLine(_ receiving: inout QueueReceiving) throws(StoreError) -> Bool {
        let (queue, state) = (receiving.queue, queues[receiving.queue])
        guard receiving.receipt.messages.isEmpty, receiving.limit <= 10, state.count >= receiving.limit,
            state.firstReady == nil,
            state.firstHidden.time > receiving.now.ordered,
            state.removed < Self.removedPerPass, !groups.isUsed(queue), receiving.redrive?.maxReceiveCount != 0
        else { return false }
        var walk = QueueWalk(queue, state, try database)
        var found: [(key: MessageKey, sentAt: Timestamp, content: [UInt8])] = []
        while found.count < receiving.limit {
            // The batch appends only behind the written rows, and the overlay has every message that it removes or replaces.
            guard let head = walk.head, let sentAt = head.unreadSentAt,
                overlay.messages.index(forKey: QueuedKey(queue: queue, key: head.key)) == nil
            else { return false }
            found.append((head.key, sentAt, walk.content))
            walk.step()
        }
        for (key, sentAt, content) in found { try takeUnread(key, sentAt: sentAt, content, &receiving) }
        return true
    }

    private func takeUnread(_ key: MessageKey, sentAt: Timestamp, _ content: [UInt8], _ receiving: inout QueueReceiving)
        throws(StoreError)
    {
        let row = MessageRow(unreadSentAt: sentAt, contentBytes: content.plaintextCount)
        try take(QueuedKey(queue: receiving.queue, key: key), row, content, &receiving)
        queues.advance(receiving.queue, unread: key.successor)
    }

    /// Serves the groups of a queue one after the other. Messages without a group are served like one group.
    private func takeInTurn(_ receiving: inout QueueReceiving, _ walk: inout QueueWalk) throws(StoreError) {
        let queue = receiving.queue
        let owner = GroupKeys.turns(queue)
        let turns = try database.rows(
            .visible,
            from: RowKey(owner, groups[queue].firstTurn),
            before: RowKey(owner, .max)
        )
        // The groups that were served and have more. Their turns are behind all others.
        var served: [(turn: UInt64, number: UInt64)] = []
        var next = 0
        while receiving.isOpen {
            var group: (turn: UInt64, number: UInt64)?
            if turns.isValid {
                group = (RowKey.word(1, of: turns.key), RowKey.word(0, of: turns.value))
            } else if next < served.count {
                group = served[next]
            }
            if walk.head != nil, groups[queue].ungroupedTurn < group?.turn ?? .max {
                let before = receiving.receipt.messages.count
                while receiving.isOpen, walk.head != nil, group == nil || receiving.receipt.messages.count == before {
                    try takeNext(&receiving, &walk)
                }
                groups.passUngrouped(of: queue)
            } else if let group {
                if turns.isValid { turns.next() } else { next += 1 }
                let isLast = walk.head == nil && !turns.isValid && next == served.count
                try takeNext(&receiving, ofGroup: group.number, isLast: isLast)
                if let row = groups.group(group.number, of: queue), row.isReady {
                    served.append((row.turn, group.number))
                }
            } else {
                break
            }
        }
        try turns.check()
        groups.advance(queue, firstTurn: turns.isValid ? RowKey.word(1, of: turns.key) : .max)
    }

    /// Takes the messages of ordered groups that are visible again ahead of those in flight.
    private func takeReturned(_ receiving: inout QueueReceiving) throws(StoreError) {
        let queue = receiving.queue
        guard receiving.isOpen, let range = groups[queue].marked else { return }
        let marks = try database.rows(
            .visible,
            from: GroupKeys.returned(queue, range.lowerBound),
            before: RowKey(GroupKeys.turns(queue), .max, range.upperBound, .max)
        )
        while marks.isValid, receiving.isOpen {
            let number = RowKey.word(2, of: marks.key)
            let keys = try group(number, of: queue).returnedAhead
            if keys.isEmpty { batch.remove(.visible, GroupKeys.returned(queue, number)) }
            for key in keys where receiving.isOpen {
                let message = QueuedKey(queue: queue, key: key)
                let (row, content) = try read(message)
                try take(message, row, content, &receiving)
            }
            marks.next()
        }
        try marks.check()
        // A group that has more is marked again when its row is written.
        groups.advance(queue, marked: marks.isValid ? RowKey.word(2, of: marks.key)...range.upperBound : nil)
    }

    /// Takes one message of a group. Takes more if they must be in order, or if nobody else has some.
    private func takeNext(
        _ receiving: inout QueueReceiving,
        ofGroup number: UInt64,
        isLast: Bool
    ) throws(StoreError) {
        let queue = receiving.queue
        let group = try group(number, of: queue)
        let rows = try database.rows(
            .visible,
            from: GroupKeys.message(queue, number, group.first),
            before: GroupKeys.message(queue, number, .last)
        )
        let before = receiving.receipt.messages.count
        while rows.isValid, receiving.isOpen,
            isLast || group.isOrdered || receiving.receipt.messages.count == before
        {
            let key = MessageKey(major: RowKey.word(2, of: rows.key), minor: RowKey.word(3, of: rows.key))
            let message = QueuedKey(queue: queue, key: key)
            let (row, content) = try read(message)
            try take(message, row, content, &receiving)
            rows.next()
        }
        try rows.check()
        let next = rows.isValid ? rows.key : nil
        groups.change(number, of: queue, passes: true) { state in
            state.first = next.map { MessageKey(major: RowKey.word(2, of: $0), minor: RowKey.word(3, of: $0)) } ?? .last
            if next == nil { state.waiting = 0 }
        }
        groups.release(number, of: queue)
    }

    /// Takes the next message without a group.
    private func takeNext(_ receiving: inout QueueReceiving, _ walk: inout QueueWalk) throws(StoreError) {
        guard let head = walk.head else { return }
        if let sentAt = head.unreadSentAt {
            try takeUnread(head.key, sentAt: sentAt, walk.content, &receiving)
        } else {
            let message = QueuedKey(queue: receiving.queue, key: head.key)
            let (row, content) = try read(message)
            try take(message, row, content, &receiving)
        }
        walk.step()
    }

    private func read(_ message: QueuedKey) throws(StoreError) -> (row: MessageRow, content: [UInt8]) {
        guard var row = try messageRow(message) else {
            throw StoreError(.corrupt, "message \(message.key.major) of queue \(message.queue) has no row")
        }
        let content: [UInt8] = try content(of: message, row)
        row.contentBytes = UInt32(clamping: content.plaintextCount)
        return (row, content)
    }

    func content(of message: QueuedKey, _ row: MessageRow) throws(StoreError) -> [UInt8] {
        let content =
            row.isInLine
            ? try database.read(.line, message.line(sentAt: row.sentAt)) { Array($0) }
            : try database.read(.content, message.row) { Array($0) }
        guard let content else {
            throw StoreError(.corrupt, "message \(message.key.major) of queue \(message.queue) has no content")
        }
        return content
    }

    /// Hands a message out, or moves it to the dead-letter queue if it was received too often.
    private func take(
        _ message: QueuedKey,
        _ row: MessageRow,
        _ content: [UInt8],
        _ receiving: inout QueueReceiving
    ) throws(StoreError) {
        if let redrive = receiving.redrive, row.receiptsHere >= redrive.maxReceiveCount,
            redrive.deadLetterQueue != message.queue
        {
            var moved = row
            moved.visibleAt = .ready
            moved.firstReceivedAt = nil
            moved.isInLine = false
            try move(message, row, content, to: redrive.deadLetterQueue, as: moved)
            receiving.receipt.redriven.append(message.key)
            receiving.movedBytes += content.plaintextCount
            return
        }
        if row.group != nil { receiving.hasGroups = true }
        var changed = row
        changed.visibleAt = receiving.hiddenUntil
        if row.firstReceivedAt == nil { changed.earlierReceipts = row.receiveCount }
        changed.receiveCount = row.receiveCount &+ 1
        let firstReceivedAt = row.firstReceivedAt ?? receiving.now
        changed.firstReceivedAt = firstReceivedAt
        try unfile(message, row)
        try file(message, changed)
        receiving.takenBytes += content.plaintextCount
        receiving.receipt.messages.append(
            ReceivedMessage(
                key: message.key,
                sentAt: row.sentAt,
                receiveCount: changed.receiveCount,
                firstReceivedAt: firstReceivedAt,
                content: content
            )
        )
    }

    func move(
        _ message: QueuedKey,
        _ row: MessageRow,
        _ content: [UInt8],
        to destination: UInt64,
        as moved: MessageRow
    ) throws(StoreError) {
        try remove(message, row)
        if !content.withUnsafeBytes(StoredPayload.isEncrypted) { plaintextRedrives += 1 }
        let place = QueuedKey(queue: destination, key: message.key)
        var outcome: Result<Void, StoreError> = .success(())
        content.withUnsafeBytes { bytes in
            do throws(StoreError) { try add(place, moved, content: bytes) } catch { outcome = .failure(error) }
        }
        try outcome.get()
    }

    /// Returns messages to their places in the queue whose time has come, except those that this receive has taken.
    ///
    /// - Returns: whether there were any.
    private func returnVisible(_ queue: UInt64, _ now: Timestamp, except taken: [ReceivedMessage]) throws(StoreError)
        -> Bool
    {
        guard queues[queue].firstHidden.time <= now.ordered else { return false }
        let rows = try hiddenRows(queue)
        var count = 0
        var firstSkipped: HiddenMessages.Place?
        while rows.isValid, count < Self.returnLimit, RowKey.word(1, of: rows.key) <= now.ordered {
            let key = MessageKey(major: RowKey.word(2, of: rows.key), minor: RowKey.word(3, of: rows.key))
            guard !taken.contains(where: { $0.key == key }) else {
                firstSkipped = firstSkipped ?? Self.hiddenPlace(of: rows)
                rows.next()
                continue
            }
            let message = QueuedKey(queue: queue, key: key)
            guard let hidden = try messageRow(message) else {
                throw StoreError(.corrupt, "message \(key.major) of queue \(queue) has no row")
            }
            var visible = hidden
            visible.visibleAt = .ready
            try unfile(message, hidden)
            try file(message, visible)
            count += 1
            rows.next()
        }
        try rows.check()
        queues.advance(queue, firstHidden: firstSkipped ?? Self.hiddenPlace(of: rows))
        return count > 0
    }

    /// When the next message becomes visible that was hidden before this receive; nil when there is none.
    private func nextVisible(_ receiving: QueueReceiving) throws(StoreError) -> Timestamp? {
        let rows = try hiddenRows(receiving.queue)
        try rows.check()
        var first = Self.hiddenPlace(of: rows)
        // The rows of the messages that this receive takes are not written yet.
        let own: HiddenMessages.Place = (receiving.hiddenUntil.ordered, 0, 0)
        if !receiving.receipt.messages.isEmpty, own < first { first = own }
        queues.advance(receiving.queue, firstHidden: first)
        return rows.isValid ? Timestamp(ordered: RowKey.word(1, of: rows.key)) : nil
    }

    /// The place of a hidden message; behind all others when there is none.
    static func hiddenPlace(of rows: RocksRows) -> HiddenMessages.Place {
        guard rows.isValid else { return (.max, .max, .max) }
        let key = rows.key
        return (RowKey.word(1, of: key), RowKey.word(2, of: key), RowKey.word(3, of: key))
    }

    func hiddenRows(_ queue: UInt64) throws(StoreError) -> RocksRows {
        let first = queues[queue].firstHidden
        return try database.rows(
            .visible,
            from: RowKey(queue, first.time, first.major, first.minor),
            before: RowKey(queue, .max, .max, .max)
        )
    }
}
