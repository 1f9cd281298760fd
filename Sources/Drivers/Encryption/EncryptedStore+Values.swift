import StorePorts

/// Chooses the key of each value, and turns failures into errors of the store.
extension EncryptedStore {
    private static let maximumPlaces: Int = 65_536

    func keyChanged(_ id: DataKeyID) {
        currentKeys = [:]
        values?.forget(id)
    }

    func currentKey(of place: StorePlace) -> DataKeyID {
        if let known = currentKeys[place] { return known }
        guard let owner = resource(place) else { return .node }
        let id = ring?.currentRow(of: owner).map(KeyRing.id) ?? DataKeyID(derivedFor: owner)
        if currentKeys.count >= Self.maximumPlaces { currentKeys = [:] }
        currentKeys[place] = id
        return id
    }

    /// Encrypts the value of a delivery. `event` is the sequence of an event with whose bytes it may end.
    func encrypt(_ bytes: [UInt8], at location: ValueLocation, under id: DataKeyID, sharing event: UInt64?)
        throws(StoreError) -> StoredContent
    {
        // Without its key, the whole value fails in the same way, and that error is reported.
        if let event, let shared = recent.take(event),
            let composite = try? values?.encrypt(bytes, at: location, under: id, sharing: shared)
        {
            return composite
        }
        return .whole(try encrypt(bytes, at: location, under: id))
    }

    /// Encrypts a message whose body other queues may get too. Deleting a customer key must erase the body, so that shares nothing.
    func encrypt(_ bytes: [UInt8], at location: ValueLocation, under id: DataKeyID, endingWith body: QueueSend.Body)
        throws(StoreError) -> StoredContent
    {
        guard let values, !id.isStored, body.count >= ValueCipher.minimumShared else {
            return .whole(try encrypt(bytes, at: location, under: id))
        }
        do throws(CipherFailure) {
            let event: RecentAppends.Event = try bodies.event(body, ending: bytes, using: values)
            if let shared = try values.encrypt(bytes, at: location, under: id, sharing: event) { return shared }
            return .whole(try values.encrypt(bytes, at: location, under: id))
        } catch {
            throw StoreError(.failed, "the data key of \(name(of: location.place)) is unavailable")
        }
    }

    func encrypt(_ bytes: [UInt8], at location: ValueLocation, under known: DataKeyID? = nil)
        throws(StoreError) -> [UInt8]
    {
        guard let values else { throw StoreError(.failed, "the node has no store key") }
        let id =
            if case .configuration(let key) = location { DataKeyID(row: key) } else {
                known ?? currentKey(of: location.place)
            }
        do throws(CipherFailure) {
            return try values.encrypt(bytes, at: location, under: id)
        } catch {
            guard error == .erased else {
                throw StoreError(.failed, "the data key of \(name(of: location.place)) is unavailable")
            }
            // Deliveries that were in flight when the key was deleted must still be able to wait, move and end.
            switch location {
            case .parked, .retryState: return erasedValue(count: bytes.count, under: id)
            case .intake where StoredPayload.isErased(bytes): return erasedValue(count: bytes.count, under: id)
            default: throw StoreError(.failed, "the key of \(name(of: location.place)) was deleted")
            }
        }
    }

    /// A value that names an erased key and contains nothing.
    func erasedValue(count: Int, under id: DataKeyID) -> [UInt8] {
        var value = [UInt8](repeating: 0, count: count + StoredPayload.overhead)
        value.withUnsafeMutableBytes(CiphertextHeader(count: count, key: id, salt: WordPair(0, 0), counter: 0).write)
        return value
    }

    /// Decrypts a value whose data key must pass `isExpected`. Returns nil if it is erased.
    func decrypt(_ value: [UInt8], at location: ValueLocation, isExpected: (DataKeyID) -> Bool = { _ in true })
        throws(StoreError) -> [UInt8]?
    {
        if acceptsPlaintext, !value.withUnsafeBytes(StoredPayload.isEncrypted) { return value }
        do throws(CipherFailure) {
            guard let (bytes, key) = try values?.decrypt(value, at: location) else { throw CipherFailure.noKey }
            guard key == .node || isExpected(key) else { throw CipherFailure.notAuthentic }
            return bytes
        } catch {
            guard error != .erased else { return nil }
            let what =
                if case .configuration(let key) = location { "the row \(key)" } else {
                    "a value of \(name(of: location.place))"
                }
            let failure = StoreError(
                .corrupt,
                what + (error == .noKey ? " names an unknown data key" : " fails authentication")
            )
            status.authenticationFailures += 1
            onCorruption(failure)
            throw failure
        }
    }

    /// All keys of an archive, for the thread that compresses its blocks.
    func blockCipher(of archive: UInt64, under known: DataKeyID? = nil) throws(StoreError) -> BlockCipher {
        guard let values else { throw StoreError(.failed, "the node has no store key") }
        let current: DataKeyID = known ?? currentKey(of: .archive(archive))
        var blocks = BlockCipher(values.cipher, keys: [:], current: current.number)
        blocks.acceptsPlaintext = acceptsPlaintext
        let own = resource(.archive(archive)).map { [DataKeyID(derivedFor: $0)] + (ring?.storedKeys(of: $0) ?? []) }
        for id in [DataKeyID.node] + (own ?? []) {
            do throws(CipherFailure) { blocks.keys[id.number] = try values.dataKey(id) } catch {
                guard error == .erased else {
                    throw StoreError(.failed, "a data key of \(name(of: .archive(archive))) is unavailable")
                }
                blocks.erased.insert(id.number)
            }
        }
        return blocks
    }

    private func name(of place: StorePlace) -> String {
        resource(place).map { "\($0.kind.rawValue) \($0.region)/\($0.account)/\($0.name)" } ?? "\(place)"
    }
}
