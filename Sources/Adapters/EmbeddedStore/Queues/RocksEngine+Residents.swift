import DequeModule
import SansIO
import StorePorts

/// Serves the first receive and the delete of a message from memory (decision note 0049). Every other change spills it to rows first.
///
/// A spill takes the lowest keys, so the rows of a queue always precede its resident messages.
extension RocksEngine {
    /// A message with more bytes that the journal lacks would gain nothing.
    private static let residentHeadBytes: Int = 4 << 10
    /// How many old messages spill before other operations get their turn.
    private static let spillsPerPiece: Int = 500

    /// Records the deliveries that a send has turned into rows. The journal's notes come later, and until then a crash would
    /// repeat the deliveries, even after their messages were deleted. A retry may lack the note that it left the journal.
    func recordDeliveries(_ refs: [DeliveryRef], to queue: UInt64) {
        for ref in refs {
            residents.log.append(.removed, for: QueuedKey(queue: queue, key: MessageKey(ref)), to: batch)
        }
    }

    /// Keeps the messages of a send in memory. Returns false, and changes nothing, if they need rows.
    func keepResident(_ send: QueueSend, eventEnds ends: [EventEnd]) -> Bool {
        // The journal may have given up a delivery while the send waited for its turn.
        guard send.messages[0].key.major > spilled.latest, ends.allSatisfy({ $0.segment >= residents.releasedBefore }),
            mayReside(send),
            let tails = residents.tails.find(send.messages, at: ends, headBytes: Self.residentHeadBytes)
        else { return false }
        residents.add(send.messages, endingWith: tails, to: send.queue, batch)
        return true
    }

    /// The same for the messages of a subscriber, which come with its position and replace no delivery.
    func carryResident(_ send: QueueSend) -> Bool {
        guard let row = send.row, send.isShortLived, !send.durable, !send.mayRepeat, send.settling.isEmpty,
            send.finishing.isEmpty, send.messages.allSatisfy({ $0.stored.head.count <= Self.residentHeadBytes }),
            mayReside(send)
        else { return false }
        residents.carry(send.messages, to: send.queue, batch)
        putNew(row)
        return true
    }

    /// Whether the messages are plain, follow all rows in the order of their keys, and fit into the memory.
    private func mayReside(_ send: QueueSend) -> Bool {
        guard !groups.isUsed(send.queue) else { return false }
        let state = queues[send.queue]
        guard var previous = state.newest else { return false }
        let queue = residents[send.queue]
        var (bytes, memoryBytes) = (0, 0)
        for message in send.messages {
            guard message.isPlain, message.key > previous, queue?[message.key] == nil else { return false }
            previous = message.key
            bytes += message.stored.count + ResidentMessages.overheadBytes
            let (own, shared) = message.stored.memoryBytes
            memoryBytes += own + shared + ResidentMessages.overheadBytes
        }
        return residents.memoryBytes + memoryBytes <= configuration.residentBytes
            && Int(state.bytes + (queue?.size.bytes ?? 0)) + bytes <= configuration.residentBytes / 5
    }

    /// Continues a receive that has taken all visible rows.
    func takeResidents(_ receiving: inout QueueReceiving) {
        guard receiving.isOpen, let queue = residents[receiving.queue] else { return }
        let receipt = ResidentRecord.Receipt(time: receiving.now, hiddenUntil: receiving.hiddenUntil)
        receiving.receipt.messages.reserveCapacity(min(receiving.limit, Int(queue.size.count)))
        while receiving.isOpen, let message = queue.receive(receipt) {
            residents.log.append(
                .received(receipt),
                for: QueuedKey(queue: receiving.queue, key: message.key),
                to: batch
            )
            receiving.receipt.messages.append(message.received(at: receipt.time))
        }
        if queue.hasUnreceived {
            receiving.receipt.nextVisibleAt = nil
        } else if let next = queue.nextTimeout() {
            receiving.receipt.nextVisibleAt = min(next, receiving.receipt.nextVisibleAt ?? next)
        }
    }

    /// Returns nil if the message is not resident.
    func deleteResident(_ deletion: MessageDeletion, of number: UInt64, in queue: ResidentQueue, now: Timestamp)
        -> MessageDeletion.Outcome?
    {
        guard let message = queue[deletion.key] else { return nil }
        if let count = deletion.receipt, count != 1 || message.receipt?.hiddenUntil ?? now <= now { return .expired }
        removeResident(QueuedKey(queue: number, key: deletion.key), from: queue)
        return .deleted
    }

    private func removeResident(_ message: QueuedKey, from queue: ResidentQueue) {
        if residents.remove(message, from: queue, batch) { noteWhenSynchronised(CollectionOfOne(message.key.delivery)) }
    }

    /// Writes a queue's resident messages up to and including a key to rows; none for nil.
    ///
    /// Call it before an operation writes anything else, because it may write the batch.
    func spillResidents(of number: UInt64, through last: MessageKey? = .last) throws(StoreError) {
        guard let last, let queue = residents[number] else { return }
        let messages = queue.messages(through: last)
        guard !messages.isEmpty else { return }
        do throws(StoreError) { try findNewest(of: number) } catch { try tolerate(error) }
        _ = try writeRows(of: messages, to: number, mayRepeat: false)
        for message in messages { removeResident(QueuedKey(queue: number, key: message.key), from: queue) }
        if batch.byteCount >= Self.batchBytes { try flush() }
    }

    /// The same for all queues.
    func spillResidents(through last: MessageKey = .last) throws(StoreError) {
        for number in residents.queues.keys.sorted() { try spillResidents(of: number, through: last) }
    }

    func spillOldResidents() throws(StoreError) {
        let now = monotonicNanoseconds()
        var count = 0
        for row in residents.log.live where row.liveCount > 0 {
            guard count < Self.spillsPerPiece, deadline(of: row) <= now else { return }
            count += row.liveCount
            for last in row.lastKeys { try spillResidents(of: last.queue, through: last.key) }
        }
    }

    /// Spills everything and removes the log, whose records can contain parts of bodies.
    func clearResidentLog() throws(StoreError) {
        try spillResidents()
        try flush()
        residents.log.removeRows(before: .max, in: batch)
    }

    /// Restores the messages when the store opens, and settles their deliveries. One that stays in the table is repeated.
    func recoverResidents(settling table: inout IntakeTable) throws(StoreError) {
        let (entries, removed) = try residents.log.replay(try database)
        for (message, entry) in entries.sorted(by: { $0.key.key < $1.key.key }) {
            switch entry.tail {
            case .carried(let body): try restoreCarried(message, entry, body: body)
            case .journal(let place):
                // An earlier release, which ignores the log, may have repeated the delivery or added later messages.
                guard table.contains(message.key.delivery), followsRows(message),
                    let tail = try residents.tails.bytes(at: place)
                else {
                    residents.discarded.insert(message)
                    continue
                }
                residents.restore(message, entry, tail: tail, segment: place.segment)
                _ = table.settle(message.key.delivery, moved: true)
            }
        }
        noteFromStart(removed.filter { table.settle($0, moved: true) != .unknown })
        residents.reportSizes(to: &queues)
    }

    private func followsRows(_ message: QueuedKey) -> Bool {
        do throws(StoreError) { try findNewest(of: message.queue) } catch { noteCorruption(error) }
        return queues[message.queue].newest.map { $0 < message.key } ?? false
    }
}
