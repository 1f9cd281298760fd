import SansIO
import StorePorts

extension EmbeddedStore {
    /// Writes messages to a queue, and finishes or settles the deliveries that they replace.
    public func send(_ send: QueueSend, completion: @escaping StoreCompletion<[RepeatedMessage]>) {
        // Only durable sends have new sequences as keys. The keys of others belong to accepted deliveries.
        if send.durable, let unreserved { return later { completion(.failure(unreserved)) } }
        let ends = eventEnds(of: send)
        submit(
            send.durable ? .whenSynchronised : .inSendOrder,
            isUrgent: send.durable || send.isShortLived,
            at: .queue(send.queue),
            bytes: send.messages.reduce(0) { $0 + $1.stored.count + Self.rowBytes },
            { engine throws(StoreError) in try engine.send(send, eventEnds: ends) },
            completion: { [unowned self] result in
                if case .success = result { settle(send.settling) }
                completion(result)
            }
        )
    }

    /// Where the journal has the event of each message, if the messages may stay in memory: each must settle its own delivery.
    private func eventEnds(of send: QueueSend) -> [EventEnd]? {
        guard send.isShortLived, !send.durable, !send.mayRepeat, send.finishing.isEmpty,
            send.settling.count == send.messages.count, !send.messages.isEmpty
        else { return nil }
        var ends: [EventEnd] = []
        ends.reserveCapacity(send.settling.count)
        for (index, ref) in send.settling.enumerated() {
            guard send.messages[index].key == MessageKey(ref), let end = table.eventEnd(of: ref) else { return nil }
            ends.append(end)
        }
        return ends
    }

    /// Receives visible messages and hides them for a while.
    public func receive(
        queue: UInt64,
        now: Timestamp,
        limit: Int,
        hiddenUntil: Timestamp,
        redrive: QueueRedrive?,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<QueueReceipt>
    ) {
        submit(
            .whenWritten,
            at: .queue(queue),
            bytes: Self.readBytes(limit: limit),
            within: reservation,
            { engine throws(StoreError) in
                try engine.receive(
                    queue: queue,
                    now: now,
                    limit: limit,
                    hiddenUntil: hiddenUntil,
                    redrive: redrive
                )
            },
            completion: completion
        )
    }

    /// Deletes messages durably.
    public func delete(
        queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp,
        completion: @escaping StoreCompletion<[MessageDeletion.Outcome]>
    ) {
        submit(
            .whenSynchronised,
            at: .queue(queue),
            bytes: messages.count * Self.rowBytes,
            { engine throws(StoreError) in try engine.delete(queue: queue, messages, now: now) },
            completion: completion
        )
    }

    /// Changes when a received message becomes visible again.
    public func changeVisibility(
        queue: UInt64,
        key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp,
        completion: @escaping StoreCompletion<Bool>
    ) {
        submit(
            .whenWritten,
            at: .queue(queue),
            { engine throws(StoreError) in
                try engine.changeVisibility(
                    queue: queue,
                    key: key,
                    receipt: receipt,
                    now: now,
                    visibleAt: visibleAt
                )
            },
            completion: completion
        )
    }

    /// Does a part of a change of the delay.
    public func changeDelay(queue: UInt64, _ change: DelayChange, completion: @escaping StoreCompletion<DelayChange?>) {
        submit(
            .whenSynchronised,
            at: .queue(queue),
            bytes: Self.turnBytes,
            { engine throws(StoreError) in try engine.changeDelay(queue: queue, change) },
            completion: completion
        )
    }

    /// Removes every message of a queue.
    public func purge(queue: UInt64, completion: @escaping StoreCompletion<Void>) {
        submit(
            .whenSynchronised,
            at: .queue(queue),
            bytes: Self.turnBytes,
            { engine throws(StoreError) in try engine.purge(queue: queue) },
            completion: completion
        )
    }

    /// Reads the messages of a queue in the order of their keys.
    public func messages(
        queue: UInt64,
        after: MessageKey?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[QueueMessage]>
    ) {
        let bytes: UInt64 = UInt64(reservation.bytes)
        submit(
            .whenWritten,
            at: .queue(queue),
            bytes: Self.readBytes(limit: limit, bytes: bytes),
            within: reservation,
            { engine throws(StoreError) in
                try engine.messages(queue: queue, after: after, limit: limit, bytes: bytes)
            },
            completion: completion
        )
    }

    /// Finds the groups that have messages.
    public func occupiedGroups(queue: UInt64, among groups: [UInt64], completion: @escaping StoreCompletion<[UInt64]>) {
        submit(
            .whenWritten,
            at: .queue(queue),
            bytes: groups.count * Self.rowBytes,
            { engine throws(StoreError) in try engine.occupiedGroups(of: queue, among: groups) },
            completion: completion
        )
    }

    /// Reads which messages a queue remembers.
    public func remembered(
        queue: UInt64,
        since: Timestamp,
        after: RememberedMessage?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[RememberedMessage]>
    ) {
        submit(
            .whenWritten,
            at: .queue(queue),
            bytes: Self.readBytes(limit: limit),
            within: reservation,
            { engine throws(StoreError) in
                try engine.remembered(queue: queue, since: since, after: after, limit: limit)
            },
            completion: completion
        )
    }

    /// Lets a queue remember messages that it had in another store.
    public func remember(
        _ messages: [RememberedMessage],
        queue: UInt64,
        completion: @escaping StoreCompletion<Void>
    ) {
        submit(
            .whenSynchronised,
            at: .queue(queue),
            bytes: messages.count * Self.rowBytes,
            { engine throws(StoreError) in try engine.remember(messages, queue: queue) },
            completion: completion
        )
    }

    /// Reads the configuration entries of a range of keys.
    public func configuration(
        from: String,
        before: String?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    ) {
        let bytes: Int = reservation.bytes
        submit(
            .whenWritten,
            at: .configuration,
            // A read without a limit belongs to the start.
            bytes: limit == .max ? 0 : Self.readBytes(limit: limit),
            within: reservation,
            { engine throws(StoreError) in
                let end = before.map { Array($0.utf8) }
                return try engine.configuration(from: Array(from.utf8), before: end, limit: limit, bytes: bytes)
            },
            completion: completion
        )
    }

    /// Reads configuration entries by key.
    public func configuration(keys: [String], completion: @escaping StoreCompletion<[ConfigurationEntry?]>) {
        submit(
            .whenWritten,
            at: .configuration,
            bytes: Self.readBytes(limit: keys.count),
            { engine throws(StoreError) in try engine.configuration(keys: keys) },
            completion: completion
        )
    }

    /// Applies configuration changes, all or none.
    public func configure(_ changes: [ConfigurationChange], completion: @escaping StoreCompletion<Void>) {
        if let error = unreserved ?? changes.compactMap(refuseRow).first {
            return later { completion(.failure(error)) }
        }
        submit(
            .whenSynchronised,
            at: .configuration,
            bytes: changes.reduce(0) { $0 + ($1.value?.count ?? 0) },
            { [path = directory.path] engine throws(StoreError) in try engine.configure(changes, in: path) },
            completion: completion
        )
    }
}
