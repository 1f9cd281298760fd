import SansIO
import StorePorts

/// The operations of ``StorePort`` that carry no payload.
extension EncryptedStore: StorePort {
    package var unreserved: StoreError? { base.unreserved }
    package var statistics: StoreStatistics { base.statistics }

    package var onQueueSize: ((UInt64, QueueSize) -> Void)? {
        get { base.onQueueSize }
        set { base.onQueueSize = newValue }
    }

    package var payer: ((StorePlace) -> UInt64?)? {
        get { base.payer }
        set { base.payer = newValue }
    }

    package func nextSequence() -> UInt64 { base.nextSequence() }
    package func resolve(_ refs: [DeliveryRef]) { base.resolve(refs) }
    package func finish(_ parked: [ParkedRef]) { base.finish(parked) }
    package func close(completion: @escaping () -> Void) { base.close(completion: completion) }

    package func nextDue(target: UInt64, completion: @escaping StoreCompletion<Timestamp?>) {
        base.nextDue(target: target, completion: completion)
    }

    package func backlogTargets(completion: @escaping StoreCompletion<[TargetBacklog]>) {
        base.backlogTargets(completion: completion)
    }

    package func expire(target: UInt64, acceptedBefore: Timestamp, completion: @escaping StoreCompletion<BacklogSize>) {
        base.expire(target: target, acceptedBefore: acceptedBefore, completion: completion)
    }

    package func dropTarget(_ target: UInt64, completion: @escaping StoreCompletion<UInt64>) {
        base.dropTarget(target, completion: completion)
    }

    package func delete(
        queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp,
        completion: @escaping StoreCompletion<[MessageDeletion.Outcome]>
    ) {
        base.delete(queue: queue, messages, now: now, completion: completion)
    }

    package func changeVisibility(
        queue: UInt64,
        key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp,
        completion: @escaping StoreCompletion<Bool>
    ) {
        base.changeVisibility(
            queue: queue,
            key: key,
            receipt: receipt,
            now: now,
            visibleAt: visibleAt,
            completion: completion
        )
    }

    package func changeDelay(queue: UInt64, _ change: DelayChange, completion: @escaping StoreCompletion<DelayChange?>)
    {
        base.changeDelay(queue: queue, change, completion: completion)
    }

    package func purge(queue: UInt64, completion: @escaping StoreCompletion<Void>) {
        base.purge(queue: queue, completion: completion)
    }

    package func expireMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        now: Timestamp,
        completion: @escaping StoreCompletion<UInt64>
    ) {
        base.expireMessages(queue: queue, sentBefore: sentBefore, now: now, completion: completion)
    }

    package func moveMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        to destination: UInt64,
        now: Timestamp,
        completion: @escaping StoreCompletion<MovedMessages>
    ) {
        base.moveMessages(queue: queue, sentBefore: sentBefore, to: destination, now: now, completion: completion)
    }

    package func remembered(
        queue: UInt64,
        since: Timestamp,
        after: RememberedMessage?,
        limit: Int,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<[RememberedMessage]>
    ) {
        base.remembered(
            queue: queue,
            since: since,
            after: after,
            limit: limit,
            within: reservation,
            completion: completion
        )
    }

    package func remember(_ messages: [RememberedMessage], queue: UInt64, completion: @escaping StoreCompletion<Void>) {
        base.remember(messages, queue: queue, completion: completion)
    }

    package func counts(queue: UInt64, now: Timestamp, completion: @escaping StoreCompletion<QueueCounts>) {
        base.counts(queue: queue, now: now, completion: completion)
    }

    package func occupiedGroups(queue: UInt64, among groups: [UInt64], completion: @escaping StoreCompletion<[UInt64]>)
    {
        base.occupiedGroups(queue: queue, among: groups, completion: completion)
    }

    package func archiveDays(_ archive: UInt64, completion: @escaping StoreCompletion<[ArchiveDay]>) {
        base.archiveDays(archive, completion: completion)
    }

    package func expireArchive(_ archive: UInt64, before: Int64?, completion: @escaping StoreCompletion<ArchiveSize>) {
        base.expireArchive(archive, before: before, completion: completion)
    }
}
