import EventModel

/// The waiting deliveries and kept letters of one subscriber on the buses of one owner (decision 97).
///
/// They count for no quota of the owner. A subscriber may use half of the disk space that all others leave.
public final class SubscriberShare {
    package unowned let owner: AccountUsage
    package let subscriber: AccountID
    /// A part of the owner's stored and kept bytes.
    package private(set) var bytes: Int = 0
    /// The kept letters among them.
    package private(set) var letterBytes: Int = 0
    /// The numbers of the kept queues that have letters of the subscriber.
    package private(set) var letterQueues: Set<UInt64> = []

    /// A subscriber with less is never the cause of a full disk.
    private static let smallBytes: Int = 1 << 20

    init(of subscriber: AccountID, in owner: AccountUsage) {
        self.owner = owner
        self.subscriber = subscriber
    }

    /// Notes that more of the owner's bytes are the subscriber's, or fewer.
    package func add(_ change: Int) {
        owner.smallShareBytes += min(Self.smallBytes, bytes + change) - min(Self.smallBytes, bytes)
        owner.subscriberBytes += change
        bytes += change
    }

    /// The same for the kept letters in a queue of the store, which is empty afterwards or not.
    package func addLetters(_ change: Int, in queue: UInt64, isEmpty: Bool) {
        if isEmpty { letterQueues.remove(queue) } else { letterQueues.insert(queue) }
        add(change)
        owner.subscriberLetterBytes += change
        letterBytes += change
    }

    /// The most bytes that the subscriber may have now; nil if the free space is unknown.
    package var limit: Int? { owner.node.room.map { max(Self.smallBytes, (bytes + $0.open) / 2) } }

    /// Why the subscriber may not get so many bytes more; nil when it may, or when an eviction makes room for them.
    ///
    /// - Parameters:
    ///   - more: the bytes.
    ///   - rule: finds the ARN of the rule that a refusal names.
    /// - Returns: the refusal.
    package func excess(storing more: Int, rule: () -> String) -> QuotaExcess? {
        guard bytes >= Self.smallBytes else { return owner.excess(inSmallShare: more) }
        guard let limit, bytes + more > limit else { return nil }
        let shortage: StorageShortage = StorageShortage(
            account: owner.account,
            subscriber: subscriber,
            bytes: bytes + more - limit,
            limit: limit,
            isOfDisk: true
        )
        guard !owner.node.relieves(shortage, storing: more) else { return nil }
        let cause: String =
            "Subscriber \(subscriber) has filled its share of the disk: \(bytes >> 20) MB of events and kept letters "
            + "wait for it. Unless it takes them, the owner of the bus can have the oldest evicted: "
            + "busbar subscription when-full \(rule()) dropOldest"
        return owner.refuse(.storedMegabytes, limit >> 20, isShare: true, cause: cause)
    }

    /// Whether the subscriber has used so much that it and its owner should hear of it.
    package var isFilling: Bool { limit.map { bytes >= $0 / 4 } ?? false }

    /// Whether events that can wait, like those of a replay, may take so many bytes more. They leave half to live events.
    package func hasRoomToSpare(for more: Int) -> Bool { bytes == 0 || limit.map { bytes + more <= $0 / 2 } ?? true }
}
