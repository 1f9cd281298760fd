import DequeModule
import StorePorts

extension EmbeddedStore {
    /// Makes events durable with their targets; see ``StorePort``.
    public func append(
        _ records: [IntakeRecord],
        settling: [DeliveryRef],
        completion: @escaping StoreCompletion<[UInt64]>
    ) {
        guard phase == .open else {
            refuse(completion)
            return
        }
        take(WaitingAppend(records: records, settling: settling, completion: completion))
    }

    /// Gives events to the journal. A refused append completes when the earlier ones do.
    func write(_ append: WaitingAppend, refusal: StoreError? = nil) {
        var pending = PendingAppend(
            records: append.records,
            firstSequence: takeSequences(append.records.count),
            settling: append.settling,
            frameBytes: 0,
            refusal: refusal,
            completion: append.completion
        )
        do throws(StoreError) {
            if let refusal { throw refusal }
            pending.frameBytes = try journal.append(
                append.records,
                firstSequence: pending.firstSequence,
                settling: append.settling
            )
            busy.journal.begin(pending.frameBytes, now: monotonicNanoseconds())
        } catch {
            pending.refusal = error
            gate.poke()
        }
        // The copies of a bus for its subscribers count as one account, so that they share an fsync.
        let source: UInt64? = append.settling.first?.target ?? append.records.first?.targets.first
        let demand = demand(at: source.map { .target($0) })
        if pending.refusal == nil { pending.goesFirst = begin(.journal, of: demand) }
        appends.append(pending)
        waitingFrameBytes += pending.frameBytes
        if demand == .little || waitingFrameBytes >= Self.earlyBytes {
            kickEarly()
        } else {
            kickLater(.journal)
        }
    }

    /// The journal begins to write when a turn has brought so many bytes, while the shard goes on.
    private static let earlyBytes = 64 << 10

    /// Completes the oldest appends with the outcome from the journal.
    func settleAppends(_ outcome: JournalOutcome) {
        if outcome.error == nil { table.begin(segment: outcome.segment) }
        var offset = outcome.offset
        var left = outcome.frames
        while left > 0 {
            failRefusedAppends()
            guard let pending = appends.popFirst() else { return }
            left -= 1
            busy.journal.end(pending.frameBytes)
            if pending.goesFirst { precedence.end(.journal) }
            if let error = outcome.error {
                if outcome.isCrowded { isSpillDue = true }
                forgetEarly(pending)
                pending.completion(.failure(error))
                continue
            }
            accept(pending, at: offset)
            offset += pending.frameBytes
        }
    }

    private func accept(_ pending: PendingAppend, at offset: Int) {
        var sequence = pending.firstSequence
        var end = offset + JournalFormat.firstRecordOffset(settling: pending.settling.count)
        for index in pending.records.indices {
            end += JournalFormat.recordBytes(of: pending.records[index])
            table.add(sequence: sequence, offset: offset, eventEnd: end, targets: pending.records[index].targets)
            sequence += 1
        }
        appendedRecords += UInt64(pending.records.count)
        if !pending.settling.isEmpty { settle(pending.settling) }
        if !resolvedEarly.isEmpty { settleEarly(before: sequence) }
        pending.completion(.success(Array(pending.firstSequence..<sequence)))
    }

    /// Fails appends that were refused at once, as soon as all earlier appends are complete.
    func failRefusedAppends() {
        while let refusal = appends.first?.refusal, let pending = appends.popFirst() {
            forgetEarly(pending)
            pending.completion(.failure(refusal))
        }
    }

    /// Notes that deliveries are done; the note is written with a later commit.
    public func resolve(_ refs: [DeliveryRef]) {
        guard phase == .open || phase == .draining else { return }
        var deliveries: [DeliveryRef] = []
        var events: [UInt64] = []
        var elsewhere: [DeliveryRef] = []
        for ref in refs {
            switch table.settle(ref) {
            case .whole: events.append(ref.event)
            case .partial: deliveries.append(ref)
            case .unknown:
                if let first = appends.first?.firstSequence, ref.event >= first {
                    resolvedEarly.append(ref)
                    deliveries.append(ref)
                } else {
                    elsewhere.append(ref)
                }
            }
        }
        if !deliveries.isEmpty || !events.isEmpty { journal.note(deliveries: deliveries, events: events) }
        settleSpilled(elsewhere)
    }

    /// Settles deliveries that are replaced by other rows or records.
    func settle(_ refs: [DeliveryRef]) {
        var elsewhere: [DeliveryRef] = []
        for ref in refs where table.settle(ref, moved: true) == .unknown {
            if let first = appends.first?.firstSequence, ref.event >= first {
                resolvedEarly.append(ref)
            } else {
                elsewhere.append(ref)
            }
        }
        settleSpilled(elsewhere)
    }

    /// Settles deliveries that the table does not contain. They may have moved from the journal to RocksDB.
    private func settleSpilled(_ refs: [DeliveryRef]) {
        let spilled = refs.filter { $0.event <= latestSpilled }
        guard !spilled.isEmpty else { return }
        submit { engine throws(StoreError) in engine.settleSpilled(spilled) }
    }

    private func settleEarly(before sequence: UInt64) {
        let ready = resolvedEarly.filter { $0.event < sequence }
        guard !ready.isEmpty else { return }
        resolvedEarly.removeAll { $0.event < sequence }
        for ref in ready { _ = table.settle(ref, moved: true) }
    }

    private func forgetEarly(_ pending: PendingAppend) {
        guard !resolvedEarly.isEmpty else { return }
        let range = pending.firstSequence..<pending.firstSequence + UInt64(pending.records.count)
        resolvedEarly.removeAll { range.contains($0.event) }
    }

    /// Releases segments without unresolved deliveries. This waits until RocksDB's log is on disk, because the deliveries
    /// may have moved there.
    func releaseSegments() {
        guard let oldest = table.release() else { return }
        submit { engine throws(StoreError) in engine.releaseSegments(before: oldest) }
    }

    /// Bytes of the journal that one operation moves to RocksDB.
    private static let spillBytes = 2 << 20

    /// How many times damage in a segment may stop the move to RocksDB before the damaged records are given up.
    private static let spillAttempts = 3

    /// When the journal is nearly full, moves unresolved deliveries of its oldest segment to RocksDB, a part at a time. For
    /// callers, they stay intake deliveries. Does nothing while recovery walks the journal, because recovery would miss
    /// what moves.
    func relievePressure() {
        guard !isSpilling, !isRecovering else { return }
        guard isSpillDue || table.oldestSegment < firstKeptSegment || journal.isUnderPressure(from: table.oldestSegment)
        else { return }
        guard monotonicNanoseconds() >= nextSpill else { return }
        // The operations of others wait for this one, so it is short.
        guard let oldest = table.oldestUnresolved(limit: 1024, bytes: Self.spillBytes),
            let file = journal.file(of: oldest.segment)
        else {
            isSpillDue = false
            return
        }
        isSpillDue = false
        isSpilling = true
        let records = oldest.records
        // Otherwise, a damaged record would block all deliveries behind it for good.
        let acceptsLoss = journal.changes == nil || integrity.acceptsLoss
        let givesUp = acceptsLoss && damage.segment == oldest.segment && damage.tries >= Self.spillAttempts
        if let last = records.last { latestSpilled = max(latestSpilled, last.sequence) }
        submit(
            .whenWritten,
            { [latestSpilled] engine throws(StoreError) in
                // A send may have overtaken this move. The journal must get no note of a resident message.
                try engine.spillResidents(through: MessageKey(major: latestSpilled, minor: .max))
                return try engine.spill(records, from: file, givesUp: givesUp)
            },
            completion: { [unowned self] result in
                isSpilling = false
                guard case .success(let spilled) = result else {
                    nextSpill = monotonicNanoseconds() + Journal.retryNanoseconds
                    return
                }
                if let failure = spilled.failure { noteUnread(failure, in: oldest.segment) }
                // Settles the deliveries that were resolved during the move.
                settleSpilled(spilled.moved.filter { table.settle($0, moved: true) == .unknown })
                for record in spilled.unreadable { table.settle(event: record) }
                unreadableRecords += UInt64(spilled.unreadable.count)
            }
        )
    }

    /// Delays the next move. Only damage counts as a try, because a disk that fails to read may recover.
    private func noteUnread(_ failure: StoreError, in segment: UInt64) {
        nextSpill = monotonicNanoseconds() + Journal.retryNanoseconds
        guard failure.code == .corrupt else { return }
        integrity.add(Corruption(segment: segment, failure.message))
        damage = (segment, damage.segment == segment ? damage.tries + 1 : 1)
    }
}
