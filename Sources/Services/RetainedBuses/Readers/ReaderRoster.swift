import Accounting
import BusFeeds
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The subscribers that the owners of this cell know, with their rows.
final class ReaderRoster {
    /// How long progress waits for its write. Losing it only holds the log for longer.
    static let savingDelay: Duration = .seconds(60)
    private static let rowsPerWrite: Int = 64
    /// Beyond this number, an account's oldest revocation of a subscriber that has been deleted gives way to a new one.
    private static let keptRevocations: Int = 10_000

    /// The subscribers of one bus.
    private final class Group {
        var readers: [SubscriberARN: Reader] = [:]
        var unrevoked: Int = 0
    }

    let table: ResourceTable<ReaderRecord>
    let revocations: ResourceTable<Revocation>
    /// Called when a subscriber is revoked, is gone, or has another filter.
    var onChange: (FeedLink) -> Void = { _ in }
    private let context: RouterContext
    private var groups: [AccountID: [RetainedBusARN: Group]] = [:]
    /// The memory of the filters that each account has on the buses of each owner.
    private var filterBytes: [AccountID: [AccountID: Int]] = [:]
    /// The buses whose progress will be stored.
    private var saving: Set<RetainedBusARN> = []

    init(_ context: RouterContext) {
        self.context = context
        table = ResourceTable(context.resourceStorage, quota: .max)
        revocations = ResourceTable(context.resourceStorage, quota: .max)
        table.onReplace = { [weak self] key, old, new in
            if let old, old.key == key { self?.count(-old.compiledBytes, for: old.link) }
            if let new, new.key == key { self?.count(new.compiledBytes, for: new.link) }
            // A row that has come from another cell may name a bus of any account.
            if let new {
                if new.key == key { self?.put(new) }
            } else if let old, old.key == key {
                self?.remove(old.link)
            }
        }
        revocations.onChange = { [weak self] in self?.noteRevocation(at: $0) }
    }

    subscript(link: FeedLink) -> Reader? { group(of: link.bus)?.readers[link.subscriber] }

    /// The buses that have subscribers, in order; without `owner`, those of all accounts.
    func buses(of owner: AccountID?) -> [RetainedBusARN] {
        (owner.map { Array((groups[$0] ?? [:]).keys) } ?? groups.values.flatMap(\.keys)).sorted()
    }

    /// The subscribers of a bus that are not revoked.
    func count(on bus: RetainedBusARN) -> Int { group(of: bus)?.unrevoked ?? 0 }

    /// Throws if a filter would give another account more than a quarter of the memory for the owner's resources.
    func checkMemory(ofFilter bytes: Int, on link: FeedLink) throws(FeedRefusal) {
        let (owner, account): (AccountID, AccountID) = (link.bus.account, link.subscriber.account)
        let growth: Int = bytes - (self[link]?.record.compiledBytes ?? 0)
        let limit: Int = context.catalog.budget.limits.accountResources / 4
        guard account != owner, growth > 0, (filterBytes[owner]?[account] ?? 0) + growth > limit else { return }
        throw FeedRefusal(
            .limit,
            "The filters of account \(account) on the buses of account \(owner) would take more than \(limit >> 20) MB "
                + "of memory. Delete subscribers, or use fewer combinations of $or."
        )
    }

    private func count(_ bytes: Int, for link: FeedLink) {
        let (owner, account): (AccountID, AccountID) = (link.bus.account, link.subscriber.account)
        let sum: Int = (filterBytes[owner]?[account] ?? 0) + bytes
        filterBytes[owner, default: [:]][account] = sum == 0 ? nil : sum
        if filterBytes[owner]?.isEmpty == true { filterBytes[owner] = nil }
    }

    func hasReaders(on bus: RetainedBusARN) -> Bool { group(of: bus) != nil }

    /// In no order.
    func allReaders(of bus: RetainedBusARN) -> some Sequence<Reader> { (group(of: bus)?.readers ?? [:]).values }

    /// The keys of the rows of a bus, in the order of the subscribers' ARNs.
    func keys(of bus: RetainedBusARN, after last: SubscriberARN? = nil, limit: Int = .max) -> [ResourceKey] {
        let prefix: String = ReaderRecord.prefix(of: bus)
        let bound: TextKey = TextKey(prefix + (last?.description ?? ""))
        let names: [String] = table.names(of: bus.account, region: bus.region)
        return names[names.orderedIndex { TextKey($0) <= bound }...].prefix(limit)
            .prefix { $0.utf8.starts(with: prefix.utf8) }.map { table.key($0, of: bus.account, region: bus.region) }
    }

    func reader(at key: ResourceKey) -> Reader? { table[key].flatMap { self[$0.link] } }

    func isRevoked(_ link: FeedLink) -> Bool {
        revocations[Revocation.key(of: link.subscriber, by: link.bus.account)] != nil
    }

    /// The subscriber of a link, if it may ask for more than an attachment.
    func attached(_ link: FeedLink, to log: BusLog) throws(FeedRefusal) -> Reader {
        let reader: Reader? = self[link]
        if reader?.isRevoked ?? isRevoked(link) { throw .revoked(link) }
        guard let reader, reader.record.epoch == log.head.epoch else {
            throw FeedRefusal(.unattached, "Event bus \(link.bus) does not know the subscriber.")
        }
        return reader
    }

    /// Stores the progress of a subscriber later, if it has changed.
    func saveLater(_ reader: Reader) {
        let bus: RetainedBusARN = reader.link.bus
        guard reader.progress != reader.record.progress, saving.insert(bus).inserted else { return }
        _ = context.clock.schedule(after: Self.savingDelay, for: .account(bus.account)) { [weak self] in
            guard let self else { return }
            saving.remove(bus)
            let changed: [Reader] = keys(of: bus).compactMap(self.reader).filter { $0.progress != $0.record.progress }
            save(changed[...], of: bus.account)
        }
    }

    /// The writes that add a revocation.
    func prepareRevocation(at key: ResourceKey) throws(ResourceError) -> [PreparedWrite] {
        var added: PreparedWrite = try revocations.prepare(Revocation(time: context.clock.wall), at: key)
        added.change.usesReserve = true
        guard revocations.names(of: key.account).count >= Self.keptRevocations else { return [added] }
        let known: [Group] = Array((groups[key.account] ?? [:]).values)
        var oldest: (key: ResourceKey, time: Timestamp)?
        for other in revocations.keys(of: key.account) {
            guard let time = revocations[other]?.time, oldest.map({ time < $0.time }) ?? true,
                let subscriber = SubscriberARN(other.name), known.allSatisfy({ $0.readers[subscriber] == nil })
            else { continue }
            oldest = (other, time)
        }
        guard let oldest else { return [added] }
        return [added, try revocations.prepare(nil, at: oldest.key)]
    }

    /// Deletes the rows of a bus that no longer exists. Its subscribers were all revoked.
    func removeRows(of bus: RetainedBusARN) {
        write(of: bus.account) { [self] () throws(ResourceError) in
            try keys(of: bus, limit: Self.rowsPerWrite).map { key throws(ResourceError) in
                try table.prepare(nil, at: key)
            }
        } completion: { [self] result in
            // After a failure, the next review of the bus tries again.
            if case .success = result, group(of: bus) != nil { removeRows(of: bus) }
        }
    }

    /// Deletes the rows of subscribers, unless they make a request first. `then` is called also after a failure.
    func forget(_ readers: ArraySlice<Reader>, of owner: AccountID, then: @escaping () -> Void) {
        guard !readers.isEmpty, context.isServing else { return then() }
        let some: ArraySlice<Reader> = readers.prefix(Self.rowsPerWrite)
        write(of: owner) { [self] () throws(ResourceError) in
            try some.filter { self[$0.link] === $0 && !$0.isHeard }.map { reader throws(ResourceError) in
                try table.prepare(nil, at: reader.record.key)
            }
        } completion: { [self] result in
            guard case .success = result else { return then() }
            forget(readers.dropFirst(some.count), of: owner, then: then)
        }
    }

    /// Writes what `prepare` makes of the state after all earlier changes. It is the turn of `maker`, or else of the owner.
    func write<Failure: ResourceFailure>(
        of owner: AccountID,
        by maker: AccountID? = nil,
        _ prepare: @escaping () throws(Failure) -> [PreparedWrite],
        completion: @escaping (Result<Void, Failure>) -> Void
    ) {
        let storage: ResourceStorage = context.resourceStorage
        storage.changes.run(for: (maker ?? owner).number) { end in
            let writes: [PreparedWrite]
            do throws(Failure) { writes = try prepare() } catch { return end { completion(.failure(error)) } }
            guard !writes.isEmpty else { return end { completion(.success(())) } }
            storage.commit(writes, of: owner) { result in end { completion(result.mapError(Failure.init)) } }
        }
    }

    private func save(_ readers: ArraySlice<Reader>, of owner: AccountID) {
        guard !readers.isEmpty, context.isServing else { return }
        let some: ArraySlice<Reader> = readers.prefix(Self.rowsPerWrite)
        write(of: owner) { [self] () throws(ResourceError) in
            try some.filter { self[$0.link] === $0 }.map { reader throws(ResourceError) in
                var record: ReaderRecord = reader.record
                record.progress = reader.progress
                // A hold that ends frees space.
                var write: PreparedWrite
                do throws(ResourceError) { write = try table.prepare(record, at: record.key) } catch {
                    // An owner at its memory limit still stores positions.
                    (record.progress.brokenFields, record.progress.grantFields) = ([], [])
                    write = try table.prepare(record, at: record.key)
                }
                write.change.usesReserve = true
                return write
            }
        } completion: { [self] result in
            if case .failure = result { for reader in some where self[reader.link] === reader { saveLater(reader) } }
            save(readers.dropFirst(some.count), of: owner)
        }
    }

    private func group(of bus: RetainedBusARN) -> Group? { groups[bus.account]?[bus] }

    private func put(_ record: ReaderRecord) {
        let link: FeedLink = record.link
        if let reader = self[link] {
            let isSame: Bool = reader.hasSameFilter(as: record.attachment)
            reader.record = record
            if !isSame { onChange(link) }
            return
        }
        let group: Group = self.group(of: link.bus) ?? Group()
        let reader: Reader = Reader(record, isRevoked: isRevoked(link))
        groups[link.bus.account, default: [:]][link.bus] = group
        group.readers[link.subscriber] = reader
        if !reader.isRevoked { group.unrevoked += 1 }
    }

    private func remove(_ link: FeedLink) {
        guard let group = group(of: link.bus), let reader = group.readers.removeValue(forKey: link.subscriber) else {
            return
        }
        if !reader.isRevoked { group.unrevoked -= 1 }
        assert((0...group.readers.count).contains(group.unrevoked), "the count follows the subscribers")
        if group.readers.isEmpty { groups[link.bus.account]?[link.bus] = nil }
        if groups[link.bus.account]?.isEmpty == true { groups[link.bus.account] = nil }
        onChange(link)
    }

    private func noteRevocation(at key: ResourceKey) {
        guard revocations[key] != nil, let subscriber = SubscriberARN(key.name) else { return }
        for bus in buses(of: key.account) {
            guard let group = group(of: bus), let reader = group.readers[subscriber], !reader.isRevoked else {
                continue
            }
            reader.isRevoked = true
            group.unrevoked -= 1
            onChange(reader.link)
        }
    }
}
