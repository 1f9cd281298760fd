import EventModel

/// What an account stores, and how much more it may (decision 19).
extension AccountUsage {
    /// Notes that the account stores more bytes, or fewer.
    public func store(_ change: Int) {
        storedBytes += change
        node.usedBytes += change
    }

    /// Notes that the account has more bytes of kept letters, or fewer.
    package func keep(_ change: Int) {
        keptBytes += change
        node.keptBytes += change
        node.usedBytes += change
    }

    /// Notes that more of the kept bytes come from a release in which letters used no quota, or fewer.
    package func exempt(_ change: Int) {
        exemptBytes += change
        node.exemptBytes += change
    }

    /// The share of a subscriber. The object stays the same.
    package func share(of subscriber: AccountID) -> SubscriberShare {
        if let share = subscriberShares[subscriber] { return share }
        let share: SubscriberShare = SubscriberShare(of: subscriber, in: self)
        subscriberShares[subscriber] = share
        shareLine.shares.append(share)
        return share
    }

    /// Nil if the account has never stored anything for such a subscriber.
    package func knownShare(of subscriber: AccountID) -> SubscriberShare? { subscriberShares[subscriber] }

    /// At most so many shares. Each call goes on where the one before has ended.
    package func nextShares(_ count: Int) -> [SubscriberShare] {
        (0..<min(count, shareLine.shares.count)).map { _ in
            shareLine.position = (shareLine.position + 1) % shareLine.shares.count
            return shareLine.shares[shareLine.position]
        }
    }

    /// Whether the account's own letters take so much of its storage that it should hear of it.
    package var areLettersFilling: Bool { storageCapacity.map { ownLetterBytes >= max(1, $0 / 4) } ?? false }

    /// The bytes that count for ``Quota/storedMegabytes``.
    package var ownBytes: Int { storedBytes + keptBytes - subscriberBytes - exemptBytes }

    /// The part of ``ownBytes`` that is kept letters.
    package var ownLetterBytes: Int { keptBytes - subscriberLetterBytes - exemptBytes }

    /// Why the account may not store so many bytes more; nil when it may, or when an eviction makes room for them.
    public func excess(storing more: Int) -> QuotaExcess? {
        guard more > 0 else { return nil }
        let wanted: Int = ownBytes + more
        let quota: Int? = quotas[.storedMegabytes].map { $0 << 20 }
        guard quota != nil || wanted + archivedBytes > node.knownReserve, let limit = storageLimit, wanted > limit
        else { return nil }
        let shortage: StorageShortage = StorageShortage(
            account: account,
            subscriber: nil,
            bytes: wanted - limit,
            limit: limit,
            isOfDisk: limit != quota
        )
        guard !node.relieves(shortage, storing: more) else { return nil }
        let hint: String? =
            ownLetterBytes > ownBytes / 2 ? "Most of it is kept letters, which `busbar dlq` redrives or purges." : nil
        return refuse(.storedMegabytes, limit >> 20, isShare: limit != quota, hint: hint)
    }

    /// The most bytes that the account may store now; nil if only a full disk refuses it.
    package var storageLimit: Int? { limit(.storedMegabytes, used: ownBytes, beside: archivedBytes) }

    /// The same, with the end of the disk as the limit of an account that is alone; nil if the free space is unknown.
    package var storageCapacity: Int? { storageLimit ?? node.freeBytes.map { ownBytes + $0 } }

    /// Whether events that can wait, like those of a replay, may take so many bytes more. They leave a quarter to live events.
    package func hasRoomToSpare(for more: Int) -> Bool {
        more <= 0 || ownBytes == 0 || storageCapacity.map { ownBytes + more <= $0 - $0 / 4 } ?? true
    }

    /// Why the account may not add to its archives and log groups; nil when it may.
    public func excessForArchive() -> QuotaExcess? {
        guard let excess = archiveExcess else { return nil }
        let lacking: Int = max(1, archivedBytes - (excess.limit << 20))
        if excess.isShare, relievesDisk(lacking: lacking, of: archivedBytes, storing: 1) { return nil }
        return refuse(excess.quota, excess.limit, isShare: excess.isShare)
    }

    /// The same, without counting as a refusal.
    package var archiveExcess: QuotaExcess? {
        guard let limit = limit(.archivedMegabytes, used: archivedBytes, beside: ownBytes), archivedBytes >= limit
        else { return nil }
        let isShare: Bool = limit != quotas[.archivedMegabytes].map { $0 << 20 }
        return QuotaExcess(account: account, quota: .archivedMegabytes, limit: limit >> 20, isShare: isShare)
    }

    /// The bytes of the account's quota or share, as far as the reserves of the other accounts allow them.
    private func limit(_ quota: Quota, used: Int, beside other: Int) -> Int? {
        var limit: Int? = quotas[quota].map { $0 << 20 }
        if limit == nil, node.isShared(by: account), let free = node.freeBytes {
            limit = max(DiskRoom.maximumReserve, (used + free + node.exemptBytes) / 2)
        }
        guard node.accountsOnDisk > 1, let room = node.room else { return limit }
        return min(limit ?? .max, max(room.reserve - other, used + room.open))
    }

    private func relievesDisk(lacking bytes: Int, of limit: Int, storing more: Int) -> Bool {
        let shortage: StorageShortage = StorageShortage(
            account: account,
            subscriber: nil,
            bytes: bytes,
            limit: limit,
            isOfDisk: true
        )
        return node.relieves(shortage, storing: more)
    }

    /// The first bytes of each subscriber may use the owner's reserve, so that a bus works on a disk that others have filled.
    func excess(inSmallShare more: Int) -> QuotaExcess? {
        let used: Int = ownBytes + archivedBytes + smallShareBytes
        guard node.accountsOnDisk > 1, used + more > node.knownReserve, let room = node.room,
            used + more > room.reserve, more > room.open,
            !relievesDisk(lacking: more - room.open, of: used, storing: more)
        else { return nil }
        return refuse(.storedMegabytes, used >> 20, isShare: true)
    }
}
