import SansIO
import StorePorts

/// The content of a memory store, with the notes that lead back to the state on disk.
///
/// Each change of a row notes the earlier row. ``synchronise()`` drops the notes and ``goBack()`` undoes them in reverse order,
/// so a durable write or a crash costs no more than the changes since the last one.
struct MemoryStoreState {
    struct Intake {
        var acceptedAt: Timestamp
        var event: [UInt8]
        var targets: [UInt64]
    }

    struct Parked: TimedRow {
        var due: Timestamp
        var attempts: UInt32
        var acceptedAt: Timestamp
        var event: [UInt8]
        var state: [UInt8]
        var time: Timestamp { due }
    }

    struct Message: TimedRow {
        var sentAt: Timestamp
        /// When the message becomes visible; `ready` once it is, so that visible messages are in the order of their keys.
        var visibleAt: Timestamp
        var receiveCount: UInt32
        /// How many of the receipts were in other queues.
        var earlierReceipts: UInt32 = 0
        var firstReceivedAt: Timestamp?
        var group: MessageGroup?
        var content: [UInt8]
        /// Visible messages of groups are apart from the others.
        var time: Timestamp { group != nil && visibleAt == .ready ? .readyInGroup : visibleAt }
    }

    /// A row as it was before a change; nil where there was none.
    private enum Note {
        case intake(UInt64, Intake?)
        case parked(DeliveryRef, Parked?)
        case message(UInt64, MessageKey, Message?)
        case entry(EntryKey, ConfigurationEntry?)
        /// A retry queue that was removed as a whole.
        case target(UInt64, RowsByTime<UInt64, Parked>)
        /// A queue that was purged.
        case queue(UInt64, RowsByTime<MessageKey, Message>)
        case archived(UInt64, ArchiveCursor, [ArchivedEvent]?)
        case deduplication(UInt64, WordPair, MemoryDeduplications.Message?)
    }

    private(set) var parked: [UInt64: RowsByTime<UInt64, Parked>] = [:]
    private(set) var queues: [UInt64: RowsByTime<MessageKey, Message>] = [:]
    /// The groups of each queue that has or had some.
    var groups: [UInt64: MemoryGroups] = [:]
    private(set) var deduplications: [UInt64: MemoryDeduplications] = [:]
    private var intake = OrderedMap<UInt64, Intake>()
    private var configuration = OrderedMap<EntryKey, ConfigurationEntry>()
    /// The blocks of each archive.
    private(set) var archives: [UInt64: OrderedMap<ArchiveCursor, [ArchivedEvent]>] = [:]
    private var notes: [Note] = []
    /// Bytes of the contents of each queue's messages.
    private var messageBytes: [UInt64: Int] = [:]
    /// The queues that changed since the last ``takeChangedQueues()``.
    private var changedQueues: Set<UInt64> = []
    /// Deliveries of unresolved intake records.
    private(set) var unresolvedCount = 0
    private(set) var parkedCount = 0

    /// Changes that are not on disk.
    var unsynchronised: Int { notes.count }

    fileprivate var payloadBytes: Int {
        let fresh: Int = intake.first(.max).reduce(0) { $0 + $1.value.event.count }
        let waiting: Int = parked.values.flatMap { $0.rows.first(.max) }.reduce(0) { $0 + $1.value.event.count }
        return fresh + waiting + messageBytes.values.reduce(0, +)
    }

    mutating func synchronise() {
        notes.removeAll(keepingCapacity: notes.capacity <= 4096)
    }

    mutating func goBack() {
        goBack(to: 0)
    }

    private mutating func goBack(to length: Int) {
        while notes.count > length, let note = notes.popLast() {
            switch note {
            case .intake(let sequence, let before): place(before, at: sequence)
            case .parked(let ref, let before): place(before, at: ref)
            case .message(let queue, let key, let before): place(before, at: key, in: queue)
            case .entry(let key, let before): configuration.set(before, for: key)
            case .target(let target, let rows):
                parked[target] = rows
                parkedCount += rows.count
            case .queue(let queue, let rows):
                queues[queue] = rows
                rows.rows.visit { followGroup($0, from: nil, to: $1, in: queue) }
                countMessages(of: queue)
            case .archived(let archive, let place, let before): archives[archive]?.set(before, for: place)
            case .deduplication(let queue, let digest, let before): deduplications[queue]?[digest] = before
            }
        }
    }

    @discardableResult
    private mutating func place(_ record: Intake?, at sequence: UInt64) -> Intake? {
        let before = intake.set(record, for: sequence)
        unresolvedCount += (record?.targets.count ?? 0) - (before?.targets.count ?? 0)
        return before
    }

    @discardableResult
    private mutating func place(_ row: Parked?, at ref: DeliveryRef) -> Parked? {
        let before = parked[ref.target, default: RowsByTime()].set(row, for: ref.event)
        parkedCount += (row == nil ? 0 : 1) - (before == nil ? 0 : 1)
        return before
    }

    @discardableResult
    private mutating func place(_ message: Message?, at key: MessageKey, in queue: UInt64) -> Message? {
        let before = queues[queue, default: RowsByTime()].set(message, for: key)
        messageBytes[queue, default: 0] +=
            (message?.content.plaintextCount ?? 0) - (before?.content.plaintextCount ?? 0)
        changedQueues.insert(queue)
        followGroup(key, from: before, to: message, in: queue)
        return before
    }

    private mutating func followGroup(_ key: MessageKey, from before: Message?, to after: Message?, in queue: UInt64) {
        guard before?.group != nil || after?.group != nil else { return }
        groups[queue, default: MemoryGroups()].follow(key, from: before, to: after)
    }

    mutating func change(_ deduplication: MemoryDeduplications.Message, at digest: WordPair, in queue: UInt64) {
        notes.append(.deduplication(queue, digest, deduplications[queue]?[digest]))
        deduplications[queue, default: MemoryDeduplications()][digest] = deduplication
    }

    private mutating func change(_ record: Intake?, at sequence: UInt64) {
        notes.append(.intake(sequence, place(record, at: sequence)))
    }

    private mutating func change(_ row: Parked?, at ref: DeliveryRef) {
        notes.append(.parked(ref, place(row, at: ref)))
    }

    mutating func change(_ message: Message?, at key: MessageKey, in queue: UInt64) {
        notes.append(.message(queue, key, place(message, at: key, in: queue)))
    }

    mutating func change(_ events: [ArchivedEvent]?, at place: ArchiveCursor, in archive: UInt64) {
        let before = archives[archive, default: OrderedMap()].set(events, for: place)
        notes.append(.archived(archive, place, before))
    }

    /// Visits every value, and replaces those for which `body` returns bytes.
    mutating func rewrite(_ body: (ValueLocation, [UInt8]) -> [UInt8]?) {
        for (sequence, var record) in intake.first(.max) {
            record.event =
                body(.intake(target: record.targets.first ?? 0, acceptedAt: record.acceptedAt), record.event)
                ?? record.event
            change(record, at: sequence)
        }
        for target in parked.keys.sorted() {
            for (event, var row) in parked[target]?.rows.first(.max) ?? [] {
                let ref = DeliveryRef(event: event, target: target)
                row.event = body(.parked(ref), row.event) ?? row.event
                if !row.state.isEmpty { row.state = body(.retryState(ref), row.state) ?? row.state }
                change(row, at: ref)
            }
        }
        for queue in queues.keys.sorted() {
            for (key, var message) in queues[queue]?.rows.first(.max) ?? [] {
                guard let content = body(.message(queue: queue, key), message.content) else { continue }
                message.content = content
                change(message, at: key, in: queue)
            }
        }
        for (key, var entry) in configuration.first(.max) {
            entry.value = body(.configuration(entry.key), entry.value) ?? entry.value
            notes.append(.entry(key, configuration.set(entry, for: key)))
        }
    }

    mutating func purge(_ queue: UInt64) {
        groups[queue] = nil
        deduplications[queue] = nil
        guard let rows = queues.removeValue(forKey: queue) else { return }
        notes.append(.queue(queue, rows))
        countMessages(of: queue)
    }

    private mutating func countMessages(of queue: UInt64) {
        var bytes = 0
        queues[queue]?.rows.visit { bytes += $1.content.plaintextCount }
        messageBytes[queue] = bytes
        changedQueues.insert(queue)
    }

    /// The queues that changed since the last call, with their sizes.
    mutating func takeChangedQueues() -> [(queue: UInt64, size: QueueSize)] {
        guard !changedQueues.isEmpty else { return [] }
        defer { changedQueues = [] }
        return changedQueues.sorted().map { ($0, size(of: $0)) }
    }

    /// Has the sizes of all queues told again.
    mutating func tellAllQueues() { changedQueues.formUnion(queues.keys) }

    private func size(of queue: UInt64) -> QueueSize {
        guard let rows = queues[queue]?.rows, rows.count > 0 else { return .zero }
        // Messages are in the order of their keys, which is nearly that of their times.
        let oldest = rows.first(1).first?.value.sentAt
        return QueueSize(count: UInt64(rows.count), bytes: UInt64(messageBytes[queue] ?? 0), oldest: oldest)
    }
}

extension MemoryStoreState {
    mutating func add(_ records: [IntakeRecord], firstSequence: UInt64) {
        var sequence = firstSequence
        for record in records {
            let row = Intake(acceptedAt: record.acceptedAt, event: record.event, targets: record.targets)
            change(row, at: sequence)
            sequence += 1
        }
    }

    mutating func settle(_ refs: [DeliveryRef]) {
        for ref in refs {
            guard var record = intake[ref.event], record.targets.contains(ref.target) else { continue }
            record.targets.removeAll { $0 == ref.target }
            change(record.targets.isEmpty ? nil : record, at: ref.event)
        }
    }

    var unresolved: [RecoveredRecord] {
        intake.first(.max).compactMap { sequence, record in
            guard !record.targets.isEmpty else { return nil }
            return RecoveredRecord(
                sequence: sequence,
                acceptedAt: record.acceptedAt,
                event: record.event,
                targets: record.targets
            )
        }
    }

    mutating func park(_ deliveries: [ParkedDelivery]) {
        for delivery in deliveries {
            let row = Parked(
                due: delivery.due,
                attempts: delivery.attempts,
                acceptedAt: delivery.acceptedAt,
                event: delivery.event,
                state: delivery.state
            )
            change(row, at: delivery.ref)
        }
        settle(deliveries.map(\.ref))
    }

    mutating func finish(_ refs: [DeliveryRef]) {
        for ref in refs where parked[ref.target]?[ref.event] != nil { change(Parked?.none, at: ref) }
    }

    mutating func reschedule(_ changes: [Reschedule]) {
        for new in changes {
            let ref = new.parked.ref
            guard var row = parked[ref.target]?[ref.event] else { continue }
            row.due = new.due
            row.attempts = new.attempts
            row.state = new.state
            change(row, at: ref)
        }
    }

    private func deliveries(_ target: UInt64, _ rows: [(key: UInt64, value: Parked)]) -> [ParkedDelivery] {
        rows.map { event, row in
            ParkedDelivery(
                ref: DeliveryRef(event: event, target: target),
                due: row.due,
                attempts: row.attempts,
                acceptedAt: row.acceptedAt,
                event: row.event,
                state: row.state
            )
        }
    }

    func due(_ target: UInt64, from: Timestamp?, firstEvent: UInt64, now: Timestamp, limit: Int) -> [ParkedDelivery] {
        deliveries(target, parked[target]?.earliest(limit, from: from, firstKey: firstEvent, until: now) ?? [])
    }

    func nextDue(_ target: UInt64) -> Timestamp? {
        parked[target]?.earliestTime
    }

    var backlogs: [TargetBacklog] {
        parked.keys.sorted().compactMap { target in
            guard let rows = parked[target], let next = rows.earliestTime else { return nil }
            let bytes = rows.rows.first(.max).reduce(UInt64(0)) { $0 + UInt64($1.value.event.plaintextCount) }
            let size = BacklogSize(count: UInt64(rows.count), bytes: bytes)
            return TargetBacklog(target: target, size: size, nextDue: next)
        }
    }

    func oldest(_ target: UInt64, after: UInt64? = nil, acceptedBefore: Timestamp, limit: Int) -> [ParkedDelivery] {
        let isBeyond = { (event: UInt64) in after.map { event > $0 } ?? true }
        let rows = parked[target]?.rows.first(limit, beyond: isBeyond) { $1.acceptedAt < acceptedBefore }
        return deliveries(target, rows ?? [])
    }

    mutating func expire(_ target: UInt64, acceptedBefore: Timestamp) -> BacklogSize {
        let old = oldest(target, acceptedBefore: acceptedBefore, limit: .max)
        finish(old.map(\.ref))
        return BacklogSize(count: UInt64(old.count), bytes: old.reduce(0) { $0 + UInt64($1.event.plaintextCount) })
    }

    mutating func drop(_ target: UInt64) -> UInt64 {
        guard let rows = parked.removeValue(forKey: target) else { return 0 }
        parkedCount -= rows.count
        notes.append(.target(target, rows))
        return UInt64(rows.count)
    }
}

extension [ParkedDelivery] {
    /// The first deliveries whose events have at most `bytes` bytes together, but at least one delivery.
    func within(_ bytes: UInt64) -> [ParkedDelivery] {
        var size: UInt64 = 0
        let fitting = prefix { delivery in
            size += UInt64(delivery.event.plaintextCount)
            return size <= bytes
        }
        return Array(prefix(Swift.max(1, fitting.count)))
    }
}

extension MemoryStoreState {
    /// What waits in the intake journal and in retry queues, by target.
    var held: [UInt64: BacklogSize] {
        var held: [UInt64: BacklogSize] = [:]
        for backlog in backlogs { held[backlog.target] = backlog.size }
        for (_, record) in intake.first(.max) {
            for target in record.targets { held[target, default: .zero] += Self.size(of: record.event) }
        }
        return held
    }

    /// The size of those deliveries that are in the intake journal, by target.
    func settlingSizes(of refs: [DeliveryRef]) -> [UInt64: BacklogSize] {
        refs.reduce(into: [:]) { sizes, ref in
            guard let record = intake[ref.event], record.targets.contains(ref.target) else { return }
            sizes[ref.target, default: .zero] += Self.size(of: record.event)
        }
    }

    /// The size of those deliveries that are in retry queues, by target.
    func finishingSizes(of rows: [ParkedRef]) -> [UInt64: BacklogSize] {
        rows.reduce(into: [:]) { sizes, row in
            guard let parked = parked[row.ref.target]?[row.ref.event] else { return }
            sizes[row.ref.target, default: .zero] += Self.size(of: parked.event)
        }
    }

    private static func size(of event: [UInt8]) -> BacklogSize {
        BacklogSize(count: 1, bytes: UInt64(event.plaintextCount))
    }
}

extension [UInt64: BacklogSize] {
    mutating func add(_ sizes: [UInt64: BacklogSize]) {
        merge(sizes) { $0 + $1 }
    }

    mutating func subtract(_ sizes: [UInt64: BacklogSize]) {
        for (target, size) in sizes { self[target]? -= size }
    }
}

extension MemoryStoreState {
    func entries(from: String, before: String?, limit: Int, bytes: Int) -> [ConfigurationEntry] {
        let (start, end) = (EntryKey(from), before.map(EntryKey.init))
        let found = configuration.first(limit, beyond: { $0 >= start }) { key, _ in end.map { key < $0 } ?? true }
            .map(\.value)
        guard bytes < .max else { return found }
        var size = 0
        return Array(
            found.prefix { entry in
                defer { size += entry.value.count }
                return size < bytes
            }
        )
    }

    func entries(keys: [String]) -> [ConfigurationEntry?] { keys.map { configuration[EntryKey($0)] } }

    /// Applies all changes, or none.
    ///
    /// - Throws: `conflict` when an entry does not have the expected revision.
    mutating func configure(_ changes: [ConfigurationChange]) throws(StoreError) {
        let before = notes.count
        for change in changes {
            let key = EntryKey(change.key)
            let entry = configuration[key]
            let present = entry?.revision ?? 0
            if let expected = change.expectedRevision, expected != present {
                goBack(to: before)
                throw StoreError(.conflict, "\(change.key) has revision \(present), not \(expected)")
            }
            notes.append(.entry(key, entry))
            let changed = change.value.map { ConfigurationEntry(key: change.key, value: $0, revision: present + 1) }
            configuration.set(changed, for: key)
        }
    }
}

/// The key of a configuration entry, in the order of its bytes.
struct EntryKey: Comparable {
    let bytes: [UInt8]

    init(_ key: String) { bytes = Array(key.utf8) }

    static func < (left: EntryKey, right: EntryKey) -> Bool { left.bytes.lexicographicallyPrecedes(right.bytes) }
}

extension MemoryStore {
    /// The bytes of all events and messages. It reads every event, so it suits only small stores.
    package var payloadBytes: Int { state.payloadBytes }
}
