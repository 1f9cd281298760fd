import SansIO
import StorePorts

/// A store in memory that replaces the embedded store in tests and simulations.
///
/// Later operations see a change at once; a durable operation writes everything to disk before it completes. ``crash()``
/// restores the state on disk: lazy notes, unsynchronised rows and incomplete operations are lost.
public final class MemoryStore: StorePort {
    private let schedule: (@escaping () -> Void) -> Void
    var state = MemoryStoreState()
    private var sequence: UInt64 = 1
    private var isClosed = false
    private var figures = StoreStatistics()
    /// Increases with each crash; operations from before the crash never complete.
    private var life = 0
    private var waiting: [() -> Void] = []
    /// Appended records that are not on disk.
    private var tail: [(records: [IntakeRecord], sequences: Range<UInt64>)] = []
    private static let longestTail = 1 << 16
    /// What unfinished writes remove from retry queues, by target, and from the intake journal.
    private var finishing: [UInt64: BacklogSize] = [:]
    private var settling: [UInt64: BacklogSize] = [:]

    /// The current faults. The end of a stall lets waiting operations continue.
    public var faults = MemoryStoreFaults() {
        didSet {
            guard !faults.isStalled, faults.stalledConfiguration == nil, !waiting.isEmpty else { return }
            let actions = waiting
            waiting = []
            for action in actions { action() }
        }
    }

    /// Receives appended records and their sequences as soon as they are on disk, for tests that watch the disk.
    public var onDurable: (([IntakeRecord], Range<UInt64>) -> Void)?

    /// Receives messages before they are written, and before the deliveries that they replace are removed.
    public var onSend: ((QueueSend) -> Void)?

    /// Receives the sizes of queues before the operations complete that changed them.
    public var onQueueSize: ((UInt64, QueueSize) -> Void)? {
        didSet { state.tellAllQueues() }
    }

    /// Not asked, because nothing waits for a turn in memory: operations take effect in the order of the calls.
    public var payer: ((StorePlace) -> UInt64?)?

    /// The content of a store, for another machine.
    public struct Image {
        let state: MemoryStoreState
        let sequence: UInt64
    }

    /// Copies the store to other machines; a durable operation completes after that.
    public var replicate: ((Image, _ completion: @escaping () -> Void) -> Void)?

    /// Creates a store, which is empty without an image.
    ///
    /// `schedule` runs its argument on a later turn of the shard, in order.
    public init(_ image: Image? = nil, schedule: @escaping (@escaping () -> Void) -> Void) {
        self.schedule = schedule
        if let image { (state, sequence) = (image.state, image.sequence + 1000) }
    }

    /// Acts like a power failure: restores the state on disk and completes no unfinished operation. The store is open
    /// afterwards.
    public func crash() {
        life += 1
        state.goBack()
        tail = []
        waiting = []
        finishing = [:]
        settling = [:]
        isClosed = false
        figures = StoreStatistics()
        // Numbers are reserved in blocks; the rest of the current block is lost.
        sequence += 1000
    }

    /// Opens the store again after ``close(completion:)``.
    public func reopen() {
        isClosed = false
        figures = StoreStatistics()
    }

    /// Writes everything to disk, as the embedded store does shortly after lazy operations.
    public func synchronise() {
        state.synchronise()
        guard let onDurable, !tail.isEmpty else { return }
        let appended = tail
        tail = []
        for (records, sequences) in appended { onDurable(records, sequences) }
    }

    /// Writes everything to disk, and copies it.
    public func backUp() -> Image {
        synchronise()
        return Image(state: state, sequence: sequence)
    }

    /// Writes lazy changes to disk when many have gathered.
    private func limitTail() {
        guard state.unsynchronised > Self.longestTail, !faults.isStalled, !faults.isFailing else { return }
        synchronise()
    }

    /// Does `work` and completes on a later turn.
    func run<Value>(
        _ kind: MemoryStoreKind,
        needsSpace: Bool = false,
        isStalled: Bool = false,
        _ completion: @escaping StoreCompletion<Value>,
        _ work: () throws(StoreError) -> Value
    ) {
        let result: Result<Value, StoreError>
        if isClosed {
            result = .failure(StoreError(.closed, "the store is closed"))
        } else if needsSpace, faults.isFull {
            result = .failure(StoreError(.full, "the disk is full"))
        } else if needsSpace, let unreserved {
            result = .failure(unreserved)
        } else if faults.isFailing {
            result = .failure(StoreError(faults.isDamaged ? .corrupt : .failed, "the disk fails"))
        } else {
            do { result = .success(try work()) } catch { result = .failure(error) }
        }
        limitTail()
        let life = life
        let finish = { [self] in
            guard life == self.life else { return }
            if kind == .durable { synchronise() }
            if let onQueueSize { for (queue, size) in state.takeChangedQueues() { onQueueSize(queue, size) } }
            guard kind == .durable, let replicate else { return completion(result) }
            replicate(Image(state: state, sequence: sequence)) { completion(result) }
        }
        if isStalled || (faults.isStalled && kind == .durable) {
            waiting.append { [schedule] in schedule(finish) }
        } else {
            schedule(finish)
        }
    }

    /// Takes the next sequence from the block reserved on disk.
    public func nextSequence() -> UInt64 { takeSequences(1) }

    /// Takes `count` consecutive sequences.
    func takeSequences(_ count: Int) -> UInt64 {
        defer { sequence += UInt64(count) }
        return sequence
    }

    /// Why no operation that may need new sequences can write, or nil.
    public var unreserved: StoreError? {
        faults.isUnreserved ? StoreError(.failed, "no sequences can be reserved on disk") : nil
    }

    /// Makes events durable with their targets; see ``StorePort``.
    public func append(
        _ records: [IntakeRecord],
        settling: [DeliveryRef],
        completion: @escaping StoreCompletion<[UInt64]>
    ) {
        let first = sequence
        sequence += UInt64(records.count)
        var leaving: [UInt64: BacklogSize] = [:]
        let finish: StoreCompletion<[UInt64]> = { [self] result in
            self.settling.subtract(leaving)
            completion(result)
        }
        run(.durable, needsSpace: true, finish) { () throws(StoreError) in
            guard records.reduce(0, { $0 + $1.event.count }) <= faults.largestAppend else {
                throw StoreError(.tooLarge, "the append is larger than any that is taken")
            }
            leaving = state.settlingSizes(of: settling)
            self.settling.add(leaving)
            state.add(records, firstSequence: first)
            state.settle(settling)
            figures.appendedRecords += UInt64(records.count)
            figures.synchronisations += 1
            if onDurable != nil { tail.append((records, first..<first + UInt64(records.count))) }
            return Array(first..<first + UInt64(records.count))
        }
    }

    /// Passes on the records that were unresolved when the store was last open.
    public func recover(
        visit: @escaping ([RecoveredRecord]) -> Void,
        completion: @escaping StoreCompletion<[String]>
    ) {
        let records = state.unresolved
        let finish: StoreCompletion<[String]> = { result in
            if case .success = result, !records.isEmpty { visit(records) }
            completion(result)
        }
        run(.lazy, finish) { () throws(StoreError) in [] }
    }

    /// Notes that deliveries are done; the note is written with a later commit.
    public func resolve(_ refs: [DeliveryRef]) {
        guard !isClosed else { return }
        state.settle(refs)
        limitTail()
    }

    /// Moves intake deliveries to their targets' retry queues.
    public func park(_ deliveries: [ParkedDelivery], completion: @escaping StoreCompletion<Void>) {
        run(.lazy, completion) { () throws(StoreError) in
            for delivery in deliveries {
                if let row = delivery.row { try state.configure([ConfigurationChange(key: row.key, value: row.value)]) }
            }
            state.park(deliveries)
        }
    }

    /// Reads the deliveries of a target that are due, earliest first.
    public func due(
        target: UInt64,
        from: Timestamp?,
        firstEvent: UInt64,
        now: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    ) {
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.due(target, from: from, firstEvent: firstEvent, now: now, limit: limit).within(
                UInt64(reservation.bytes)
            )
        }
    }

    /// The earliest due time of a target's retry queue.
    public func nextDue(target: UInt64, completion: @escaping StoreCompletion<Timestamp?>) {
        run(.lazy, completion) { () throws(StoreError) in state.nextDue(target) }
    }

    /// Every target with a retry queue that is not empty.
    public func backlogTargets(completion: @escaping StoreCompletion<[TargetBacklog]>) {
        run(.lazy, completion) { () throws(StoreError) in state.backlogs }
    }

    /// Gives parked deliveries new due times; missing ones are skipped.
    public func reschedule(_ changes: [Reschedule], completion: @escaping StoreCompletion<Void>) {
        run(.lazy, completion) { () throws(StoreError) in state.reschedule(changes) }
    }

    /// Removes completed deliveries from retry queues; missing ones are skipped.
    public func finish(_ parked: [ParkedRef]) {
        guard !isClosed else { return }
        state.finish(parked.map(\.ref))
        limitTail()
    }

    /// Reads the oldest deliveries of a target's retry queue.
    public func oldest(
        target: UInt64,
        after: UInt64?,
        acceptedBefore: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    ) {
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.oldest(target, after: after, acceptedBefore: acceptedBefore, limit: limit).within(
                UInt64(reservation.bytes)
            )
        }
    }

    /// Removes the oldest deliveries of a target's retry queue.
    public func expire(target: UInt64, acceptedBefore: Timestamp, completion: @escaping StoreCompletion<BacklogSize>) {
        run(.lazy, completion) { () throws(StoreError) in state.expire(target, acceptedBefore: acceptedBefore) }
    }

    /// Removes the whole retry queue of a target.
    public func dropTarget(_ target: UInt64, completion: @escaping StoreCompletion<UInt64>) {
        run(.durable, completion) { () throws(StoreError) in state.drop(target) }
    }

    /// Writes messages to a queue, and finishes or settles the deliveries that they replace.
    public func send(_ send: QueueSend, completion: @escaping StoreCompletion<[RepeatedMessage]>) {
        let kind = send.durable ? MemoryStoreKind.durable : .lazy
        var repeated: [RepeatedMessage] = []
        let finish: StoreCompletion<Void> = { result in completion(result.map { repeated }) }
        replace(send.settling, send.finishing, kind, needsSpace: send.needsSpace, finish) {
            onSend?(send)
            repeated = state.send(send)
        }
    }

    /// Runs a write that replaces deliveries, and counts these until it completes.
    func replace(
        _ settled: [DeliveryRef],
        _ finished: [ParkedRef],
        _ kind: MemoryStoreKind,
        needsSpace: Bool,
        _ completion: @escaping StoreCompletion<Void>,
        _ work: () -> Void
    ) {
        var leaving: [UInt64: BacklogSize] = [:]
        var done: [UInt64: BacklogSize] = [:]
        let finish: StoreCompletion<Void> = { [self] result in
            settling.subtract(leaving)
            finishing.subtract(done)
            completion(result)
        }
        run(kind, needsSpace: needsSpace, finish) { () throws(StoreError) in
            leaving = state.settlingSizes(of: settled)
            done = state.finishingSizes(of: finished)
            settling.add(leaving)
            finishing.add(done)
            work()
            state.finish(finished.map(\.ref))
            state.settle(settled)
        }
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
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.receive(queue, now: now, limit: limit, hiddenUntil: hiddenUntil, redrive: redrive)
        }
    }

    /// Deletes messages durably.
    public func delete(
        queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp,
        completion: @escaping StoreCompletion<[MessageDeletion.Outcome]>
    ) {
        run(.durable, completion) { () throws(StoreError) in state.delete(queue, messages, now: now) }
    }

    /// Changes when a message in flight becomes visible again.
    public func changeVisibility(
        queue: UInt64,
        key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp,
        completion: @escaping StoreCompletion<Bool>
    ) {
        run(.lazy, completion) { () throws(StoreError) in
            state.changeVisibility(queue, key, receipt: receipt, now: now, visibleAt: visibleAt)
        }
    }

    /// Does a whole change of the delay.
    public func changeDelay(queue: UInt64, _ change: DelayChange, completion: @escaping StoreCompletion<DelayChange?>) {
        run(.durable, completion) { () throws(StoreError) -> DelayChange? in
            state.changeDelay(queue, to: change.delay, now: change.now)
            return nil
        }
    }

    /// Removes every message of a queue.
    public func purge(queue: UInt64, completion: @escaping StoreCompletion<Void>) {
        run(.durable, completion) { () throws(StoreError) in state.purge(queue) }
    }

    /// Removes messages sent before a time, in any order.
    public func expireMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        now: Timestamp,
        completion: @escaping StoreCompletion<UInt64>
    ) {
        run(.lazy, completion) { () throws(StoreError) in state.expireMessages(queue, sentBefore: sentBefore) }
    }

    /// Moves some old messages to another queue.
    public func moveMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        to destination: UInt64,
        now: Timestamp,
        completion: @escaping StoreCompletion<MovedMessages>
    ) {
        run(.lazy, needsSpace: true, completion) { state.moveMessages(queue, sentBefore, to: destination, now: now) }
    }

    /// Reads the messages of a queue in the order of their keys.
    public func messages(
        queue: UInt64,
        after: MessageKey?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[QueueMessage]>
    ) {
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.messages(queue, after: after, limit: limit, bytes: UInt64(reservation.bytes))
        }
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
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.remembered(queue, since: since, after: after, limit: limit)
        }
    }

    /// Lets a queue remember messages that it had in another store.
    public func remember(
        _ messages: [RememberedMessage],
        queue: UInt64,
        completion: @escaping StoreCompletion<Void>
    ) {
        run(.durable, completion) { () throws(StoreError) in state.remember(messages, queue) }
    }

    /// Finds the groups that have messages.
    public func occupiedGroups(queue: UInt64, among groups: [UInt64], completion: @escaping StoreCompletion<[UInt64]>) {
        run(.lazy, completion) { () throws(StoreError) in groups.filter { state.groups[queue]?.isOccupied($0) == true }
        }
    }

    /// Counts a queue's messages.
    public func counts(queue: UInt64, now: Timestamp, completion: @escaping StoreCompletion<QueueCounts>) {
        run(.lazy, completion) { () throws(StoreError) in state.counts(queue, now: now) }
    }

    /// Reads the configuration entries of a range of keys.
    public func configuration(
        from: String,
        before: String?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    ) {
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            state.entries(from: from, before: before, limit: limit, bytes: reservation.bytes)
        }
    }

    /// Reads configuration entries by key.
    public func configuration(keys: [String], completion: @escaping StoreCompletion<[ConfigurationEntry?]>) {
        run(.lazy, completion) { () throws(StoreError) in
            if let key = keys.first(where: faults.corruptKeys.contains) {
                throw StoreError(.corrupt, "\(key) is corrupt")
            }
            return state.entries(keys: keys)
        }
    }

    /// Applies configuration changes, all or none.
    public func configure(_ changes: [ConfigurationChange], completion: @escaping StoreCompletion<Void>) {
        let needsSpace = changes.needsSpace
        let isStalled = faults.stalledConfiguration.map { key in changes.contains { $0.key.hasPrefix(key) } } ?? false
        run(.durable, needsSpace: needsSpace, isStalled: isStalled, completion) { () throws(StoreError) in
            guard changes.allSatisfy({ $0.minimumFormat <= faults.commonFormat }) else {
                throw StoreError(.failed, StoreError.upgradeRequired)
            }
            try state.configure(changes)
        }
    }

    /// Writes what is pending and closes.
    public func close(completion: @escaping () -> Void) {
        if !isClosed { synchronise() }
        isClosed = true
        let life = life
        schedule { [self] in
            if life == self.life { completion() }
        }
    }

    /// What waits for each target: in the intake journal, in the retry queue, and what unfinished writes remove from the retry
    /// queue.
    ///
    /// - Parameter leaving: whether to count what unfinished writes remove from the intake journal, too.
    /// - Returns: counts and bytes of events by target key. The cost grows with the number of records.
    public func held(leaving: Bool) -> [UInt64: BacklogSize] {
        var held = state.held
        held.add(finishing)
        if leaving { held.add(settling) }
        return held
    }

    /// Figures for metrics.
    public var statistics: StoreStatistics {
        var figures = figures
        figures.unresolvedDeliveries = UInt64(state.unresolvedCount)
        figures.parkedDeliveries = UInt64(state.parkedCount)
        figures.isFull = faults.isFull
        figures.freeBytes = faults.freeBytes
        return figures
    }
}
