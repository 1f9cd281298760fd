import PeerProtocol
import SansIO
import ServiceKit
import StorePorts

/// Makes the duplicate window durable, so that a cell accepts no delivery twice after a crash (architecture §2).
///
/// The write that makes the events of a batch durable also appends their delivery ids, as a record with a target key that is
/// never delivered to. Every few seconds, rows of up to 64 KB replace these small records and move to the retry queue under the
/// same key, so that they do not hold up the journal. Two limits apply to the rows: the window's span, of which a quarter is
/// pruned at a time, and their number (``DuplicateWindow/Settings/rows``). Like the window, rows do not age while no new events
/// arrive, because a sender may repeat its last deliveries after a long silence. Ids of events that no rule matched are not
/// written: their repeat after a crash reaches no target.
package final class DurableWindow {
    package let window: DuplicateWindow
    /// Receives errors of the store; the failed operation is retried.
    package var onFailure: (StoreError) -> Void = { _ in }
    /// Receives the notes of a service, which share the window's target key; see ``BusIntake/receiveNotes(_:)``.
    package var onNote: ((DeliveryRef, _ recovered: [UInt8]?) -> Void)?
    /// Receives the notes that begin with ``CallMemory/noteMark`` instead.
    package var onCallNote: ((DeliveryRef, _ recovered: [UInt8]?) -> Void)?
    /// Records and rows of the window in the store.
    package var rows: UInt64 { UInt64(open.count + replacing + moving + index.count) }
    /// Rows that were removed before their time because there were too many.
    package private(set) var earlyRows: UInt64 = 0

    private let store: any StorePort
    private let clock: any ClockPort
    private let settings: DuplicateWindow.Settings
    /// The target key of the rows; nil before ``load(isNeeded:completion:)``.
    private var key: UInt64?
    /// The callers that wait while the key is being created.
    private var keyWaiters: [StoreCompletion<Void>] = []
    private var index = WindowRows()
    /// Records that only the journal holds.
    private var open: [(ref: DeliveryRef, record: WindowRecord)] = []
    private var openBytes = 0
    /// Records that are being replaced by rows.
    private var replacing = 0
    /// Rows on their way from the journal to the retry queue.
    private var moving = 0
    private var isFlushScheduled = false
    /// The time of the youngest row. No later row gets an earlier time, even if the clock is set back: the store expires rows
    /// in order and stops at the first one that is too young, so it would keep rows that ``index`` removes.
    private var latest = Timestamp.zero
    /// Whether ids were written since the last pruning, or since the start.
    private var isUsed = false
    /// Whether the store refused rows; the next attempt is the next scheduled flush.
    private var isBackingOff = false
    static let configurationKey = "peer/window"
    /// The first byte of a note. No record of ids has it, so a release without notes resolves them unread.
    private static let noteMark: UInt8 = 0x80
    private static let rowBytes = 64 << 10
    /// The number of records that triggers a flush.
    private static let openRecords = 4_096
    /// The bytes of records that trigger a flush, and the most that one append replaces; smaller than any journal segment.
    private static let openBytes = 512 << 10
    /// Rows per read at the start, about 4 MB.
    private static let rowsPerRead = 64
    private static let flushDelay = Duration.seconds(2)
    private static let retryDelay = Duration.seconds(1)

    package init(store: any StorePort, clock: any ClockPort, settings: DuplicateWindow.Settings) {
        self.store = store
        self.clock = clock
        self.settings = settings
        window = DuplicateWindow(settings, now: clock.now)
    }

    /// The target key of the window, if it has one.
    package var keys: Set<UInt64> { key.map { [$0] } ?? [] }

    /// Whether ids can be made durable.
    package var isReady: Bool { key != nil }

    /// Loads the window from the store.
    ///
    /// - Parameters:
    ///   - isNeeded: whether remote cells may send events; a missing target key is then created.
    ///   - completion: called when the window is complete except for the records that ``adopt(_:)`` gets.
    package func load(isNeeded: Bool, completion: @escaping (Result<Void, StoreError>) -> Void) {
        // The window was created before the clock continued with the time of the store.
        window.rotate(now: clock.now)
        store.configuration(prefix: Self.configurationKey, within: .nodeWithoutLimit) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let entries):
                if let entry = entries.first, let key = UInt64(String(decoding: entry.value, as: UTF8.self)) {
                    self.key = key
                    return read(key, after: nil, completion: completion)
                }
                guard isNeeded else { return completion(.success(())) }
                makeKey(completion: completion)
            }
        }
    }

    /// Creates the target key, unless there is one.
    package func makeKey(completion: @escaping StoreCompletion<Void>) {
        guard !isReady else { return completion(.success(())) }
        keyWaiters.append(completion)
        guard keyWaiters.count == 1 else { return }
        let key = store.nextSequence()
        let change = ConfigurationChange(key: Self.configurationKey, value: Array(String(key).utf8))
        store.configure([change]) { [self] result in
            if case .success = result {
                self.key = key
                schedulePruning()
            }
            let waiters = keyWaiters
            keyWaiters = []
            for waiter in waiters { waiter(result) }
        }
    }

    private func read(
        _ key: UInt64,
        after: UInt64?,
        completion: @escaping (Result<Void, StoreError>) -> Void
    ) {
        let limit = Self.rowsPerRead
        store.oldest(target: key, after: after, acceptedBefore: .distantFuture, limit: limit, within: .nodeWithoutLimit)
        { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let rows):
                for row in rows {
                    latest = max(latest, row.acceptedAt)
                    let record = remember(row.event)
                    index.add(ParkedRef(ref: row.ref, due: row.due), of: record?.owner, at: row.acceptedAt)
                }
                guard rows.count == limit, let last = rows.last else {
                    trim()
                    schedulePruning()
                    return completion(.success(()))
                }
                read(key, after: last.ref.event, completion: completion)
            }
        }
    }

    @discardableResult
    private func remember(_ bytes: [UInt8]) -> WindowRecord? {
        guard let record = try? WindowRecord(decoding: bytes) else { return nil }
        record.visit { note($0, from: $1, on: $2) }
        return record
    }

    /// Takes over a recovered journal record; false if the record does not belong to the window.
    package func adopt(_ record: RecoveredRecord) -> Bool {
        guard let key, record.targets == [key] else { return false }
        let ref = DeliveryRef(event: record.sequence, target: key)
        if let onNote = receiver(ofNote: record.event) {
            onNote(ref, Array(record.event.dropFirst()))
        } else if let ids = remember(record.event) {
            gather(ref, ids)
        } else {
            store.resolve([ref])
        }
        return true
    }

    private func receiver(ofNote bytes: [UInt8]) -> ((DeliveryRef, [UInt8]?) -> Void)? {
        guard bytes.first == Self.noteMark else { return nil }
        return bytes.count > 1 && bytes[1] == CallMemory.noteMark ? onCallNote : onNote
    }

    package func contains(_ id: DeliveryID, from sender: DuplicateWindow.Sender, on bus: String) -> Bool {
        window.contains(id, from: sender, on: bus)
    }

    package func note(_ id: DeliveryID, from sender: DuplicateWindow.Sender, on bus: String) {
        note(id, from: sender, on: bus, now: clock.now)
    }

    package func note(_ id: DeliveryID, from sender: DuplicateWindow.Sender, on bus: String, now: Timestamp) {
        if window.needsRotation(now: now) { window.rotate(now: now) }
        window.insert(id, from: sender, on: bus, now: now)
    }

    /// The journal record that stores ids in the same write as their events.
    package func record(_ ids: WindowRecord) -> IntakeRecord? {
        guard let key, !ids.isEmpty else { return nil }
        return IntakeRecord(acceptedAt: clock.now, event: ids.encoded, targets: [key])
    }

    /// The journal record of a service's note.
    package func record(note: [UInt8], at time: Timestamp) -> IntakeRecord? {
        key.map { IntakeRecord(acceptedAt: time, event: [Self.noteMark] + note, targets: [$0]) }
    }

    /// Must be called when a record of ids or a note is durable.
    package func appended(_ sequence: UInt64, _ record: IntakeRecord, _ ids: WindowRecord) {
        guard let key = record.targets.first else { return }
        if let onNote = receiver(ofNote: record.event) {
            return onNote(DeliveryRef(event: sequence, target: key), nil)
        }
        isUsed = true
        gather(DeliveryRef(event: sequence, target: key), ids)
    }

    /// Takes over ids of another cell's window, and makes them durable.
    package func adopt(_ ids: WindowRecord, completion: @escaping StoreCompletion<Void>) {
        guard let record = record(ids) else { return completion(.success(())) }
        store.append([record], settling: []) { [self] result in
            if case .success(let sequences) = result, let sequence = sequences.first {
                ids.visit { note($0, from: $1, on: $2) }
                appended(sequence, record, ids)
            }
            completion(result.map { _ in })
        }
    }

    private func gather(_ ref: DeliveryRef, _ ids: WindowRecord) {
        open.append((ref, ids))
        openBytes += ids.byteCount
        if !isBackingOff, open.count >= Self.openRecords || openBytes >= Self.openBytes {
            flush()
        } else {
            scheduleFlush(after: Self.flushDelay)
        }
    }

    private func scheduleFlush(after delay: Duration) {
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        _ = clock.schedule(after: delay, for: .node) { [weak self] in
            self?.isFlushScheduled = false
            self?.isBackingOff = false
            self?.flush()
        }
    }

    /// Replaces the small records by rows, in appends of at most ``openBytes``.
    private func flush() {
        guard let key else { return }
        let all = open
        open = []
        openBytes = 0
        var small: [(ref: DeliveryRef, record: WindowRecord)] = []
        var bytes = 0
        for one in all {
            if bytes > 0, bytes + one.record.byteCount > Self.openBytes {
                replace(small, key)
                small = []
                bytes = 0
            }
            small.append(one)
            bytes += one.record.byteCount
        }
        if !small.isEmpty { replace(small, key) }
    }

    private func replace(_ small: [(ref: DeliveryRef, record: WindowRecord)], _ key: UInt64) {
        var all = WindowRecord()
        for one in small { all.add(one.record) }
        let pieces = all.pieces(of: Self.rowBytes)
        latest = max(latest, clock.now)
        let now = latest
        let records = pieces.map { IntakeRecord(acceptedAt: now, event: $0.encoded, targets: [key]) }
        replacing += small.count
        store.append(records, settling: small.map(\.ref)) { [self] result in
            replacing -= small.count
            switch result {
            case .success(let sequences):
                moving += records.count
                for (sequence, (record, piece)) in zip(sequences, zip(records, pieces)) {
                    let row = ParkedDelivery(
                        ref: DeliveryRef(event: sequence, target: key),
                        due: .distantFuture,
                        attempts: 0,
                        acceptedAt: now,
                        event: record.event,
                        state: []
                    )
                    move(row, of: piece.owner)
                }
            case .failure(let error):
                onFailure(error)
                guard error.code != .closed else { return }
                open = small + open
                openBytes += small.reduce(0) { $0 + $1.record.byteCount }
                isBackingOff = true
                scheduleFlush(after: Self.retryDelay)
            }
        }
    }

    private func move(_ row: ParkedDelivery, of owner: String?) {
        store.park([row]) { [self] result in
            switch result {
            case .success:
                moving -= 1
                index.add(ParkedRef(ref: row.ref, due: row.due), of: owner, at: row.acceptedAt)
                trim()
            case .failure(let error):
                onFailure(error)
                guard error.code != .closed else { return }
                _ = clock.schedule(after: Self.retryDelay, for: .node) { [weak self] in self?.move(row, of: owner) }
            }
        }
    }

    /// Removes rows beyond ``DuplicateWindow/Settings/rows``.
    private func trim() {
        var excess: [ParkedRef] = []
        while index.count > settings.rows, let row = index.removeFirstOfLargest() { excess.append(row) }
        guard !excess.isEmpty else { return }
        earlyRows += UInt64(excess.count)
        store.finish(excess)
    }

    /// Removes rows that are older than the span, usually a quarter of a span at a time.
    private func prune() {
        guard let key else { return }
        guard isUsed else { return schedulePruning() }
        isUsed = false
        let passed = clock.now + (.zero - settings.span)
        store.expire(target: key, acceptedBefore: passed) { [self] result in
            switch result {
            case .success:
                index.remove(before: passed)
                trim()
            case .failure(let error):
                onFailure(error)
                guard error.code != .closed else { return }
                isUsed = true
            }
            schedulePruning()
        }
    }

    private func schedulePruning() {
        _ = clock.schedule(after: max(Self.flushDelay, settings.span / 4), for: .node) { [weak self] in self?.prune() }
    }
}
