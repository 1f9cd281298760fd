import StorePorts

/// The operations of ``StorePort`` that write values.
extension EncryptedStore {
    package func append(
        _ records: [IntakeRecord],
        settling: [DeliveryRef],
        completion: @escaping StoreCompletion<[UInt64]>
    ) {
        guard isEnabled else { return base.append(records, settling: settling, completion: counting(completion)) }
        attempt(completion) { () throws(StoreError) in
            var encrypted = records
            var last: (target: UInt64, key: DataKeyID) = (0, .node)
            for index in records.indices {
                // All targets of a record belong to one bus.
                let target = records[index].targets.first ?? 0
                if target != last.target { last = (target, currentKey(of: .target(target))) }
                let location = ValueLocation.intake(target: target, acceptedAt: records[index].acceptedAt)
                encrypted[index].event = try encrypt(records[index].event, at: location, under: last.key)
            }
            guard sharesCiphertext || appendsToShare > 0 else {
                recent = RecentAppends()
                return base.append(encrypted, settling: settling, completion: completion)
            }
            appendsToShare = max(0, appendsToShare - 1)
            base.append(encrypted, settling: settling) { [weak self, encrypted] result in
                if let first = try? result.get().first { self?.recent.add(records, as: encrypted, from: first) }
                completion(result)
            }
        }
    }

    package func park(_ deliveries: [ParkedDelivery], completion: @escaping StoreCompletion<Void>) {
        guard isEnabled else { return base.park(deliveries, completion: counting(completion)) }
        attempt(completion) { () throws(StoreError) in
            var encrypted = deliveries
            for (index, delivery) in deliveries.enumerated() {
                encrypted[index].event = try encrypt(
                    delivery.event,
                    at: .parked(delivery.ref),
                    under: currentKey(of: .target(delivery.ref.target)),
                    sharing: sharesCiphertext ? delivery.ref.event : nil
                ).bytes
                if !delivery.state.isEmpty {
                    encrypted[index].state = try encrypt(delivery.state, at: .retryState(delivery.ref))
                }
                if let row = delivery.row {
                    encrypted[index].row?.value = try encrypt(row.value, at: .configuration(row.key))
                }
            }
            base.park(encrypted, completion: completion)
        }
    }

    package func reschedule(_ changes: [Reschedule], completion: @escaping StoreCompletion<Void>) {
        guard isEnabled else { return base.reschedule(changes, completion: counting(completion)) }
        attempt(completion) { () throws(StoreError) in
            var encrypted = changes
            for (index, change) in changes.enumerated() where !change.state.isEmpty {
                encrypted[index].state = try encrypt(change.state, at: .retryState(change.parked.ref))
            }
            base.reschedule(encrypted, completion: completion)
        }
    }

    package func send(_ send: QueueSend, completion: @escaping StoreCompletion<[RepeatedMessage]>) {
        guard isEnabled else { return base.send(send, completion: counting(completion)) }
        attempt(completion) { () throws(StoreError) in
            if send.isShortLived, send.bodies.isEmpty { appendsToShare = RecentAppends.maximumAppends }
            var encrypted = send
            let id = currentKey(of: .queue(send.queue))
            let owner: ((QueueMessage) -> KeyedResource?)? = ring?.hasBindings == true ? messageOwners(send.queue) : nil
            for index in send.messages.indices {
                let (key, content) = (send.messages[index].key, send.messages[index].content)
                let location: ValueLocation = .message(queue: send.queue, key)
                let own: DataKeyID = owner?(send.messages[index]).flatMap { ring?.usableKey(of: $0) } ?? id
                let event: UInt64? = sharesCiphertext || send.isShortLived ? key.major : nil
                encrypted.messages[index].stored =
                    send.bodies.isEmpty
                    ? try encrypt(content, at: location, under: own, sharing: event)
                    : try encrypt(content, at: location, under: own, endingWith: send.bodies[index])
            }
            if let row = send.row { encrypted.row?.value = try encrypt(row.value, at: .configuration(row.key)) }
            base.send(encrypted, completion: completion)
        }
    }

    package func archive(_ write: ArchiveWrite, completion: @escaping StoreCompletion<Void>) {
        guard isEnabled else { return base.archive(write, completion: counting(completion)) }
        attempt(completion) { () throws(StoreError) in
            var write = write
            // A resource whose key was deleted takes no events, but a move brings those from before it had the key.
            let key: DataKeyID? = resource(.archive(write.archive)).flatMap {
                ring?.isErased($0) == true ? DataKeyID(derivedFor: $0) : nil
            }
            write.cipher = try blockCipher(of: write.archive, under: key)
            base.archive(write, completion: completion)
        }
    }

    package func configure(_ changes: [ConfigurationChange], completion: @escaping StoreCompletion<Void>) {
        guard isEnabled else { return base.configure(changes, completion: counting(completion, isPayload: false)) }
        attempt(completion) { () throws(StoreError) in
            var encrypted = changes
            for (index, change) in changes.enumerated() {
                guard let value = change.value, !PlaintextRows.contains(change.key) else { continue }
                encrypted[index].value = try encrypt(value, at: .configuration(change.key))
            }
            base.configure(encrypted, completion: completion)
        }
    }

    /// Counts an operation without a key until it completes.
    func counting<Value>(_ completion: @escaping StoreCompletion<Value>, isPayload: Bool = true) -> StoreCompletion<
        Value
    > {
        plaintextOperations += 1
        if isPayload { isNew = false }
        return { [weak self] result in
            self?.plaintextOperations -= 1
            completion(result)
        }
    }
}
