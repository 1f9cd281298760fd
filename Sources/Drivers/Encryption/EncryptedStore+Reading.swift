import SansIO
import StorePorts

/// The operations of ``StorePort`` that read values. A value that fails authentication is reported, and stays in the store.
extension EncryptedStore {
    /// Returns the records as they are stored, because the keys are not loaded yet. Pass them to ``decrypt(recovered:)``.
    package func recover(visit: @escaping ([RecoveredRecord]) -> Void, completion: @escaping StoreCompletion<[String]>)
    {
        base.recover(visit: visit, completion: completion)
    }

    /// Decrypts records in place, and resolves erased ones. Returns a line for each that is corrupt.
    package func decrypt(recovered records: inout [RecoveredRecord]) -> [String] {
        guard isEnabled else { return [] }
        var damage: [String] = []
        for index in records.indices {
            let record = records[index]
            let location = ValueLocation.intake(target: record.targets.first ?? 0, acceptedAt: record.acceptedAt)
            do throws(StoreError) {
                if let event = try decrypt(record.event, at: location, isExpected: { owns(location.place, $0) }) {
                    records[index].event = event
                    continue
                }
                status.erasedValues += 1
                base.resolve(record.targets.map { DeliveryRef(event: record.sequence, target: $0) })
            } catch {
                damage.append("event \(record.sequence): \(error.message)")
            }
            records[index].targets = []
        }
        records.removeAll { $0.targets.isEmpty }
        return damage
    }

    private func owns(_ place: StorePlace, _ key: DataKeyID) -> Bool {
        guard key != currentKey(of: place), let owner = resource(place) else { return true }
        return key == DataKeyID(derivedFor: owner) || ring?.storedKeys(of: owner).contains(key) == true
    }

    package func due(
        target: UInt64,
        from: Timestamp?,
        firstEvent: UInt64,
        now: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    ) {
        base.due(target: target, from: from, firstEvent: firstEvent, now: now, limit: limit, within: reservation) {
            [self] result in
            completion(
                isEnabled ? result.tryMap { found throws(StoreError) in try readable(found, decrypt(parked:)) } : result
            )
        }
    }

    package func oldest(
        target: UInt64,
        after: UInt64?,
        acceptedBefore: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    ) {
        base.oldest(target: target, after: after, acceptedBefore: acceptedBefore, limit: limit, within: reservation) {
            [self] result in
            completion(
                isEnabled ? result.tryMap { found throws(StoreError) in try found.map(decrypt(parked:)) } : result
            )
        }
    }

    private func decrypt(parked: ParkedDelivery) throws(StoreError) -> ParkedDelivery {
        var plain = parked
        plain.event =
            try decrypt(parked.event, at: .parked(parked.ref))
            ?? StoredPayload.erased(count: parked.event.plaintextCount)
        if !parked.state.isEmpty { plain.state = try decrypt(parked.state, at: .retryState(parked.ref)) ?? [] }
        return plain
    }

    /// Skips corrupt items so that they hold up no others, but does not let them look like an empty queue.
    private func readable<Item>(_ items: [Item], _ decrypt: (Item) throws(StoreError) -> Item?) throws(StoreError)
        -> [Item]
    {
        var found: [Item] = []
        found.reserveCapacity(items.count)
        var failure: StoreError?
        for item in items {
            do throws(StoreError) { if let plain = try decrypt(item) { found.append(plain) } } catch { failure = error }
        }
        if found.isEmpty, let failure { throw failure }
        return found
    }

    package func receive(
        queue: UInt64,
        now: Timestamp,
        limit: Int,
        hiddenUntil: Timestamp,
        redrive: QueueRedrive?,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<QueueReceipt>
    ) {
        base.receive(
            queue: queue,
            now: now,
            limit: limit,
            hiddenUntil: hiddenUntil,
            redrive: redrive,
            within: reservation
        ) {
            [self] result in
            completion(
                isEnabled
                    ? result.tryMap { found throws(StoreError) in try decrypt(found, of: queue, now: now) } : result
            )
        }
    }

    private func decrypt(_ receipt: QueueReceipt, of queue: UInt64, now: Timestamp) throws(StoreError) -> QueueReceipt {
        if receipt.messages.allSatisfy({ $0.isDecrypted }) { return receipt }
        let owner = currentKey(of: .queue(queue))
        var (plain, erased) = (receipt, [MessageKey]())
        plain.messages = try readable(receipt.messages) { message throws(StoreError) in
            if message.isDecrypted { return message }
            guard let content = try decrypt(message.content, at: .message(queue: queue, message.key), of: owner) else {
                erased.append(message.key)
                return nil
            }
            var message = message
            message.content = content
            return message
        }
        guard !erased.isEmpty else { return plain }
        remove(erased: erased, from: queue)
        plain.nextVisibleAt = now
        return plain
    }

    /// Nobody can name an erased message, and a kept queue has no retention that would remove it.
    private func remove(erased keys: [MessageKey], from queue: UInt64) {
        // If this fails, a later read finds them again.
        base.delete(queue: queue, keys: keys) { [weak self] result in
            if case .success(let found) = result { self?.status.erasedValues += UInt64(found.count { $0 }) }
        }
    }

    /// A redriven message has the key of another queue of the account.
    private func decrypt(_ content: [UInt8], at location: ValueLocation, of owner: DataKeyID) throws(StoreError)
        -> [UInt8]?
    {
        try decrypt(content, at: location) { $0.account == owner.account || owner == .node }
    }

    package func messages(
        queue: UInt64,
        after: MessageKey?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[QueueMessage]>
    ) {
        base.messages(queue: queue, after: after, limit: limit, within: reservation) { [self] result in
            guard isEnabled, case .success(let page) = result, let last = page.last else { return completion(result) }
            let owner = currentKey(of: .queue(queue))
            var found: [QueueMessage] = []
            var erased: [MessageKey] = []
            do throws(StoreError) {
                for var message in page {
                    guard let content = try decrypt(message.content, at: .message(queue: queue, message.key), of: owner)
                    else {
                        erased.append(message.key)
                        continue
                    }
                    message.content = content
                    found.append(message)
                }
            } catch {
                return completion(.failure(error))
            }
            if !erased.isEmpty { remove(erased: erased, from: queue) }
            guard found.isEmpty else { return completion(.success(found)) }
            messages(queue: queue, after: last.key, limit: limit, within: reservation, completion: completion)
        }
    }

    package func archived(
        _ reading: ArchiveReading,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<ArchivePage>
    ) {
        guard isEnabled else {
            return base.archived(reading, within: reservation, completion: counting(completion, isPayload: false))
        }
        attempt(completion) { () throws(StoreError) in
            var reading = reading
            reading.cipher = try blockCipher(of: reading.archive)
            base.archived(reading, within: reservation, completion: completion)
        }
    }

    package func configuration(
        from: String,
        before: String?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    ) {
        base.configuration(from: from, before: before, limit: limit, within: reservation) { [self] in
            completion($0.tryMap(decrypt(rows:)))
        }
    }

    package func configuration(keys: [String], completion: @escaping StoreCompletion<[ConfigurationEntry?]>) {
        base.configuration(keys: keys) { [self] result in
            completion(
                result.tryMap { rows throws(StoreError) in
                    try rows.map { row throws(StoreError) in try row.map(decrypt(row:)) }
                }
            )
        }
    }

    private func decrypt(rows: [ConfigurationEntry]) throws(StoreError) -> [ConfigurationEntry] {
        try rows.map(decrypt(row:))
    }

    private func decrypt(row: ConfigurationEntry) throws(StoreError) -> ConfigurationEntry {
        if !row.value.withUnsafeBytes(StoredPayload.isEncrypted), acceptsPlaintext || PlaintextRows.contains(row.key) {
            return row
        }
        guard let value = try decrypt(row.value, at: .configuration(row.key)) else {
            throw StoreError(.corrupt, "the row \(row.key) names an erased data key")
        }
        return ConfigurationEntry(key: row.key, value: value, revision: row.revision)
    }
}
