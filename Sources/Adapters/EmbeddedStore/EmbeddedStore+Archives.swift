import SansIO
import StorePorts

/// Archives. Their events are compressed and expanded on a thread of their own, and everything else happens on the RocksDB thread.
///
/// A write comes to the RocksDB thread only when its events are compressed. So whatever is requested after it passes through the
/// other thread as well, as long as there are such writes.
extension EmbeddedStore {
    /// The RocksDB thread compresses a write up to this size itself, in about a millisecond, if a caller waits for it.
    static let directArchiveBytes: Int = 512 << 10

    /// Adds events to an archive, and finishes or settles the deliveries that brought them.
    public func archive(_ write: ArchiveWrite, completion: @escaping StoreCompletion<Void>) {
        guard phase == .open else { return refuse(completion) }
        let first = takeSequences(write.events.count)
        if let unreserved { return later { completion(.failure(unreserved)) } }
        let compress: @Sendable () throws(StoreError) -> [PackedBlock] = { () throws(StoreError) in
            try PackedBlock.blocks(of: write, firstSequence: first)
        }
        var rest = write
        rest.events = []
        let bytes: Int = write.events.reduce(0) { $0 + $1.envelopeBytes }
        if write.durable, unpacked == 0, bytes <= Self.directArchiveBytes {
            return archive(rest, bytes: bytes, blocks: compress, completion: completion)
        }
        unpacked += 1
        pack(compress) { [unowned self, rest] result in
            unpacked -= 1
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let blocks):
                let bytes: Int = blocks.reduce(0) { $0 + $1.row.count }
                archive(rest, bytes: bytes, blocks: { () throws(StoreError) in blocks }, completion: completion)
            }
        }
    }

    private func archive(
        _ write: ArchiveWrite,
        bytes: Int,
        blocks: @escaping @Sendable () throws(StoreError) -> [PackedBlock],
        completion: @escaping StoreCompletion<Void>
    ) {
        enqueue(
            write.durable ? .whenSynchronised : .inSendOrder,
            isUrgent: write.durable,
            at: .archive(write.archive),
            bytes: bytes,
            { engine throws(StoreError) in try engine.archive(write, try blocks()) },
            completion: { [unowned self] result in
                if case .success = result { settle(write.settling) }
                completion(result)
            }
        )
    }

    /// Reads the events of an archive whose time is in a period.
    ///
    /// Neither thread waits for the end of the shard's turn, so a reader can work on one page while they prepare the next.
    public func archived(
        _ reading: ArchiveReading,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<ArchivePage>
    ) {
        let reading: ArchiveReading = reading.bounded(by: reservation)
        let completion: StoreCompletion<ArchivePage> = reservation.covering(completion, on: shardTurns)
        follow(
            reading.archive,
            bytes: Self.readBytes(limit: 1 << 20, bytes: UInt64(clamping: reading.bytes)),
            { [packing] engine throws(StoreError) -> PageExpansion in
                let expansion: PageExpansion = PageExpansion(try engine.archived(reading), for: reading)
                packing.add { _ = expansion.page() }
                return expansion
            },
            completion: { [unowned self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let expansion):
                    pack({ () throws(StoreError) in expansion.page() }, completion: completion)
                }
            }
        )
        queue.kick()
    }

    /// The days of an archive that have events.
    public func archiveDays(_ archive: UInt64, completion: @escaping StoreCompletion<[ArchiveDay]>) {
        follow(
            archive,
            { engine throws(StoreError) in try engine.archiveDays(archive).map { $0.row.summary(of: $0.day) } },
            completion: completion
        )
    }

    /// Removes the events of an archive that came in before a day, or all.
    public func expireArchive(_ archive: UInt64, before: Int64?, completion: @escaping StoreCompletion<ArchiveSize>) {
        follow(
            archive,
            whenDone: .whenSynchronised,
            { engine throws(StoreError) in try engine.expireArchive(archive, before: before) },
            completion: completion
        )
    }

    /// Has the RocksDB thread do an operation on an archive after all writes that were requested before.
    private func follow<Value: Sendable>(
        _ archive: UInt64,
        whenDone: RocksOperation.Completion = .whenWritten,
        bytes: Int = 0,
        _ work: @escaping @Sendable (RocksEngine) throws(StoreError) -> Value,
        completion: @escaping StoreCompletion<Value>
    ) {
        guard phase == .open else { return refuse(completion) }
        guard unpacked > 0 else {
            return enqueue(whenDone, isUrgent: true, at: .archive(archive), bytes: bytes, work, completion: completion)
        }
        unpacked += 1
        pack(
            { () throws(StoreError) in },
            completion: { [unowned self] _ in
                unpacked -= 1
                enqueue(whenDone, isUrgent: true, at: .archive(archive), bytes: bytes, work, completion: completion)
            }
        )
    }

    /// Does work on the thread that compresses and expands.
    private func pack<Value: Sendable>(
        _ work: @escaping @Sendable () throws(StoreError) -> Value,
        completion: @escaping StoreCompletion<Value>
    ) {
        if !isPacking {
            do throws(StoreError) {
                start([try WorkerThread(name: "busbar-archive") { [packing] in packing.run() }])
                isPacking = true
            } catch {
                return later { completion(.failure(error)) }
            }
        }
        let slot = OperationSlot<Value>()
        let number = nextOperation
        nextOperation += 1
        let charged: StoreCompletion<Value> = shardTurns?.continuing(completion) ?? completion
        operations[number] = { charged(slot.result) }
        packing.add { [gate] in
            do throws(StoreError) { slot.succeed(try work()) } catch { slot.fail(error) }
            gate.post(operation: number)
        }
    }
}
