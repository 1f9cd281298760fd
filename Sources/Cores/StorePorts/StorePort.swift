import SansIO

/// What receives the outcome of a store operation. Runs on the shard that asked, on a later turn, never inside the call.
public typealias StoreCompletion<Value> = (Result<Value, StoreError>) -> Void

/// Durable storage as the drivers of one shard see it (architecture §10).
///
/// The port is narrow on purpose and names no engine's ideas. Every operation returns at once and completes on the shard
/// that asked. Operations of one kind on one queue, target or archive complete in the order of the calls, and so do appends
/// of one account and configuration changes. An operation on a queue, a target, an archive or the configuration sees the
/// effect of all earlier ones on it, also before these completed. Otherwise the store chooses the order, so that accounts
/// take turns.
///
/// Every bulk read takes a `ReadReservation`, which the store keeps until the completion has returned.
///
/// An event's life: ``append(_:settling:completion:)`` makes it durable with its targets. Each delivery then ends
/// in exactly one of: ``resolve(_:)``; a place in the settling list of a later append, ``QueueSend`` or ``ArchiveWrite``;
/// or ``park(_:completion:)``, after which the retry queue owns it until it is finished, expired or dropped.
public protocol StorePort: AnyObject {
    /// The next sequence: unique and rising within the store, also across restarts.
    func nextSequence() -> UInt64

    /// Why a sequence given out may come again after a crash, or nil while every one is reserved on disk.
    ///
    /// Appends, durable sends and configuration changes fail with it by themselves. Whoever uses a sequence without one of
    /// them asks after taking it.
    var unreserved: StoreError? { get }

    /// Appends accepted events with their targets, and resolves `settling` in the same atomic write.
    ///
    /// Completes when the records are on disk. Many calls share one disk synchronisation.
    ///
    /// - Parameters:
    ///   - records: the events; may be empty when `settling` is not.
    ///   - settling: deliveries that these records replace.
    ///   - completion: receives the records' sequences in order, or the error; on error nothing was accepted.
    func append(
        _ records: [IntakeRecord],
        settling: [DeliveryRef],
        completion: @escaping StoreCompletion<[UInt64]>
    )

    /// Hands over every appended record that is not resolved, in order of acceptance, then completes.
    ///
    /// Called once, before any other operation.
    ///
    /// - Parameters:
    ///   - visit: receives the records in batches.
    ///   - completion: receives a line for each damaged place found, naming the event ids it may have held.
    func recover(visit: @escaping ([RecoveredRecord]) -> Void, completion: @escaping StoreCompletion<[String]>)

    /// Notes that deliveries are done. Lazy: losing the note in a crash only repeats the delivery.
    func resolve(_ refs: [DeliveryRef])

    /// Moves intake deliveries to their targets' retry queues. The intake record is kept until the move is on disk.
    func park(_ deliveries: [ParkedDelivery], completion: @escaping StoreCompletion<Void>)

    /// Reads the deliveries of `target` that are due at `now`, earliest first. Nothing is removed.
    ///
    /// - Parameters:
    ///   - target: whose retry queue.
    ///   - from: what is due before this time is passed over; nil for nothing.
    ///   - firstEvent: of what is due exactly at `from`, events with a lower sequence are passed over.
    ///   - now: what is due later is not read.
    ///   - limit: how many to read at most.
    ///   - reservation: how many bytes their events may have together; one is read however large it is.
    ///   - completion: receives them.
    func due(
        target: UInt64,
        from: Timestamp?,
        firstEvent: UInt64,
        now: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    )

    /// The earliest due time of `target`'s retry queue, or nil when it is empty.
    func nextDue(target: UInt64, completion: @escaping StoreCompletion<Timestamp?>)

    /// Every target with a retry queue that is not empty, by key.
    func backlogTargets(completion: @escaping StoreCompletion<[TargetBacklog]>)

    /// Files parked deliveries under new due times.
    func reschedule(_ changes: [Reschedule], completion: @escaping StoreCompletion<Void>)

    /// Removes parked deliveries that are done. Lazy like ``resolve(_:)``.
    func finish(_ parked: [ParkedRef])

    /// Reads the oldest deliveries of `target`'s retry queue that were accepted before `acceptedBefore`.
    ///
    /// - Parameters:
    ///   - target: whose retry queue.
    ///   - after: only events with a higher sequence are read, so that a long queue can be read in pieces; nil for all.
    ///   - acceptedBefore: where to stop.
    ///   - limit: how many to read at most.
    ///   - reservation: how many bytes their events may have together; one is read however large it is.
    ///   - completion: receives them in the order of their sequences.
    func oldest(
        target: UInt64,
        after: UInt64?,
        acceptedBefore: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    )

    /// Removes the deliveries of `target`'s retry queue that were accepted before `acceptedBefore`, without reading their
    /// events, and completes with what they were. Where a failure ends it early, some are left for the next time.
    func expire(target: UInt64, acceptedBefore: Timestamp, completion: @escaping StoreCompletion<BacklogSize>)

    /// Removes the whole retry queue of `target` and completes with the number of deliveries it held.
    func dropTarget(_ target: UInt64, completion: @escaping StoreCompletion<UInt64>)

    /// Writes messages to a queue; in the same atomic write finishes parked deliveries and notes resolved ones.
    ///
    /// In an ordered group, a message does not become visible before delayed ones that were sent earlier.
    ///
    /// Completes with the messages that were left out, because the queue had taken one with the same ``QueueMessage/deduplication``.
    func send(_ send: QueueSend, completion: @escaping StoreCompletion<[RepeatedMessage]>)

    /// Receives visible messages in the order of their keys, and hides each until `hiddenUntil`. A message that becomes visible
    /// again returns to its place. If messages have groups, the groups take turns; see ``MessageGroup``.
    ///
    /// A receive that hides nothing, because `hiddenUntil` is `now`, returns messages to their places only when it finds too few
    /// others. So a series of such receives sees all messages.
    ///
    /// - Parameters:
    ///   - queue: the queue's key.
    ///   - now: messages visible at this time qualify.
    ///   - limit: how many to receive at most.
    ///   - hiddenUntil: when they become visible again unless deleted.
    ///   - redrive: where messages go that were received too often, or nil.
    ///   - reservation: the memory for `limit` messages, or for ``QueueReceipt/maximumBytes``.
    ///   - completion: receives the messages.
    func receive(
        queue: UInt64,
        now: Timestamp,
        limit: Int,
        hiddenUntil: Timestamp,
        redrive: QueueRedrive?,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<QueueReceipt>
    )

    /// Deletes messages durably; completes with what became of each.
    func delete(
        queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp,
        completion: @escaping StoreCompletion<[MessageDeletion.Outcome]>
    )

    /// Changes when a received message becomes visible again; completes with false when it is gone or was never received, or if
    /// `receipt` is given and is not the number of its latest receipt.
    func changeVisibility(
        queue: UInt64,
        key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp,
        completion: @escaping StoreCompletion<Bool>
    )

    /// Does a part of a change of the delay durably; completes with the rest, or with nil at the end.
    func changeDelay(queue: UInt64, _ change: DelayChange, completion: @escaping StoreCompletion<DelayChange?>)

    /// Removes every message of a queue durably.
    func purge(queue: UInt64, completion: @escaping StoreCompletion<Void>)

    /// Removes messages sent before `sentBefore`, and forgets what the queue need not remember at `now`; completes with the
    /// number of the messages.
    func expireMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        now: Timestamp,
        completion: @escaping StoreCompletion<UInt64>
    )

    /// Moves some of the messages sent before `sentBefore` to another queue, each in one atomic write. They keep their keys and their
    /// stored contents, and are new messages without a group there, sent at `now`. Fails while the disk is full.
    func moveMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        to destination: UInt64,
        now: Timestamp,
        completion: @escaping StoreCompletion<MovedMessages>
    )

    /// Reads the messages of a queue in the order of their keys, with their state. Nothing changes.
    ///
    /// - Parameters:
    ///   - queue: the queue's key.
    ///   - after: only messages with a higher key are read, so that a queue can be read in pieces; nil for all.
    ///   - limit: how many to read at most.
    ///   - reservation: how many bytes their contents may have together; one is read however large it is.
    ///   - completion: receives them.
    func messages(
        queue: UInt64,
        after: MessageKey?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[QueueMessage]>
    )

    /// Reads which messages a queue remembers because of their ``QueueMessage/deduplication``, in the order of their times.
    ///
    /// - Parameters:
    ///   - queue: the queue's key.
    ///   - since: messages that were sent earlier are left out.
    ///   - after: only what follows this one is read, so that many can be read in pieces; nil for all.
    ///   - limit: how many to read at most.
    ///   - reservation: the memory for `limit` entries, which have a fixed size.
    ///   - completion: receives them.
    func remembered(
        queue: UInt64,
        since: Timestamp,
        after: RememberedMessage?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[RememberedMessage]>
    )

    /// Lets a queue remember messages that it had in another store, durably.
    func remember(_ messages: [RememberedMessage], queue: UInt64, completion: @escaping StoreCompletion<Void>)

    /// Counts a queue's messages as of `now`.
    func counts(queue: UInt64, now: Timestamp, completion: @escaping StoreCompletion<QueueCounts>)

    /// Adds events to an archive; in the same atomic write finishes parked deliveries and notes resolved ones.
    ///
    /// Fails with `full` while the disk is full. After a crash, events whose deliveries are repeated may be in the archive twice.
    func archive(_ write: ArchiveWrite, completion: @escaping StoreCompletion<Void>)

    /// Reads the events of an archive whose time is in a period, in the order of their minutes, a page at a time.
    ///
    /// The page has the size that the reading asks for, or that of the reservation if it is smaller.
    func archived(
        _ reading: ArchiveReading,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<ArchivePage>
    )

    /// The days of an archive that have events, in order, with their sizes.
    func archiveDays(_ archive: UInt64, completion: @escaping StoreCompletion<[ArchiveDay]>)

    /// Removes the events of an archive that came in before a day, without reading them, and completes with what they were.
    ///
    /// - Parameters:
    ///   - archive: the archive's number.
    ///   - before: the first day that stays; nil removes all events.
    ///   - completion: receives how much was removed.
    func expireArchive(_ archive: UInt64, before: Int64?, completion: @escaping StoreCompletion<ArchiveSize>)

    /// Reads the configuration entries of a range of keys, in the order of the keys, a part at a time.
    ///
    /// - Parameters:
    ///   - from: the first key that may be read.
    ///   - before: the first key behind the range; nil for all that follow.
    ///   - limit: how many to read at most.
    ///   - reservation: the read ends with the entry whose value reaches its size together with the others.
    ///   - completion: receives them.
    func configuration(
        from: String,
        before: String?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    )

    /// Reads the configuration entries with these keys, in the same order; nil where there is none.
    func configuration(keys: [String], completion: @escaping StoreCompletion<[ConfigurationEntry?]>)

    /// Applies configuration changes, all or none, durably. Fails with `conflict` when an expected revision is off.
    func configure(_ changes: [ConfigurationChange], completion: @escaping StoreCompletion<Void>)

    /// Writes what is pending and closes; later operations fail with `closed`.
    func close(completion: @escaping () -> Void)

    /// Receives the size of each queue that changed, with the queue's key: soon after the change, and soon after the start for
    /// each queue with messages. Set it before any other operation.
    var onQueueSize: ((UInt64, QueueSize) -> Void)? { get set }

    /// Tells the account whose turn an operation on a queue, a target or an archive uses; nil for the node itself. Set it
    /// before any other operation. Without it, everything counts for the node.
    var payer: ((StorePlace) -> UInt64?)? { get set }

    /// Figures for metrics, cheap to read.
    var statistics: StoreStatistics { get }

    /// Completes with those of some ordered groups that have messages in a queue, whatever their state.
    func occupiedGroups(queue: UInt64, among groups: [UInt64], completion: @escaping StoreCompletion<[UInt64]>)
}

/// What keeps the order of its operations in a store.
public enum StorePlace: Hashable, Sendable {
    /// A queue, by its key.
    case queue(UInt64)
    /// The retry queue of a target, by the key of the target's revision.
    case target(UInt64)
    /// An archive, by its number.
    case archive(UInt64)
    /// The configuration.
    case configuration
}

extension StorePort {
    /// Deletes messages durably, whoever holds them; completes with whether each was there.
    public func delete(queue: UInt64, keys: [MessageKey], completion: @escaping StoreCompletion<[Bool]>) {
        delete(queue: queue, keys.map { MessageDeletion(key: $0) }, now: Timestamp(milliseconds: 0)) { result in
            completion(result.map { outcomes in outcomes.map { $0 == .deleted } })
        }
    }

    /// Reads every configuration entry whose key begins with `prefix`, by key. Fails with `tooLarge` if they fill the reservation.
    ///
    /// - Precondition: `prefix` is empty or ends in a printable ASCII character.
    public func configuration(
        prefix: String,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ConfigurationEntry]>
    ) {
        let end: String? = prefix.utf8.last.map { last in
            precondition(last < 0x7F, "the prefix \(prefix) does not end in ASCII")
            return String(decoding: Array(prefix.utf8.dropLast()) + [last + 1], as: UTF8.self)
        }
        let bytes: Int = reservation.bytes
        configuration(from: prefix, before: end, limit: .max, within: reservation) { result in
            guard case .success(let rows) = result, rows.reduce(0, { $0 + $1.value.count }) >= bytes else {
                return completion(result)
            }
            completion(.failure(StoreError(.tooLarge, "the rows under \(prefix) do not fit in \(bytes) bytes")))
        }
    }

    /// Reads the deliveries of `target` that are due from one time to another, earliest first.
    public func due(
        target: UInt64,
        from: Timestamp?,
        now: Timestamp,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[ParkedDelivery]>
    ) {
        due(
            target: target,
            from: from,
            firstEvent: 0,
            now: now,
            limit: limit,
            within: reservation,
            completion: completion
        )
    }
}

/// Figures of a store since it was opened.
public struct StoreStatistics: Sendable, Equatable {
    /// Records appended.
    public var appendedRecords: UInt64 = 0
    /// Disk synchronisations of the intake journal.
    public var synchronisations: UInt64 = 0
    /// Bytes written to the intake journal.
    public var journalBytesWritten: UInt64 = 0
    /// Bytes of disk that the intake journal occupies now.
    public var journalBytes: UInt64 = 0
    /// Intake deliveries that are not resolved.
    public var unresolvedDeliveries: UInt64 = 0
    /// Deliveries in retry queues.
    public var parkedDeliveries: UInt64 = 0
    /// The memory of messages that have no rows.
    public var residentBytes: UInt64 = 0
    /// Records that were given up because the intake journal is damaged where they were.
    public var unreadableRecords: UInt64 = 0
    /// An estimate of the bytes of disk that deleted data still takes, apart from the intake journal.
    public var deadBytes: UInt64 = 0
    /// Bytes of disk that deleted data took and that were given back.
    public var reclaimedBytes: UInt64 = 0
    /// True while writes are refused because the disk is full.
    public var isFull = false
    /// Bytes that the disk takes before it counts as full; nil when unknown.
    public var freeBytes: UInt64?

    /// Creates figures that are all zero.
    public init() {}
}
