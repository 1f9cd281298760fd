import Accounting
import EventModel
import Router
import SansIO
import StorePorts

/// The archives of a router: what they hold, and how long.
///
/// The catalog has their definitions, the store has their events, and ``ArchiveWriter`` brings these there.
public final class Archives {
    unowned let context: RouterContext
    let writer: ArchiveWriter
    /// Is told of each archive that was deleted.
    var onDeletion: (ArchiveAddress, Archive) -> Void = { _, _ in }
    /// How much each archive holds, as of the last look, by number.
    private(set) var sizes: [UInt64: ArchiveSize] = [:]
    /// The archives that have changed since then.
    private var changed: Set<UInt64> = []
    /// The bytes that were written since then, before compression. They count for the owner until the next look.
    private var unmeasured: [UInt64: Int] = [:]
    private var isStopped = false
    let settings: ArchiveSettings
    private var state: CatalogState { context.catalog.state }
    /// How often the sizes are looked up of archives that get events.
    private static let sizeInterval = Duration.seconds(60)

    init(_ context: RouterContext, settings: ArchiveSettings) {
        self.settings = settings
        self.context = context
        writer = ArchiveWriter(
            store: context.store,
            clock: context.clock,
            memory: context.ledger.memory,
            settings: settings
        )
        writer.isKept = { [unowned context] in context.catalog.state.owner(ofArchive: $0) != nil }
        writer.onWrite = { [weak self] in self?.noteWritten($1, to: $0) }
        writer.onFailure = { [weak self] in self?.context.notice(.storeFailed($0)) }
    }

    /// Begins to look after the archives.
    func start() {
        changed = Set(state.archives.values.map(\.number))
        expire()
        measure()
    }

    func stop() {
        isStopped = true
        writer.stop()
    }

    /// Why buses refuse the events of an account's archives; nil when they take them.
    func obstacle(of account: AccountID) -> String? {
        context.ledger[account].archiveExcess.map { "\($0) The bus refuses events that the archive would keep." }
    }

    /// The number of archives of all accounts.
    public var count: Int { state.archives.count }

    /// What the archives of all accounts hold, as of the last look.
    public var total: ArchiveSize { sizes.values.reduce(.zero, +) }

    /// Reads how much an archive holds.
    func size(of archive: Archive, completion: @escaping StoreCompletion<ArchiveSize>) {
        context.store.archiveDays(archive.number) { result in
            completion(result.map { days in days.reduce(.zero) { $0 + $1.size } })
        }
    }

    /// Removes what is older than the archives keep it, and what deleted archives have left. Whole days expire, so an event
    /// stays for up to a day longer than its archive says.
    private func expire() {
        guard !isStopped else { return }
        for number in state.deletedArchives.sorted() { empty(number) }
        let archives = state.archives.values.sorted { $0.number < $1.number }
        context.clock.inPieces(archives[...], for: .node, of: 16, pause: .milliseconds(10)) { [weak self] archive in
            self?.expire(archive)
        } then: { [weak self] in
            guard let self else { return }
            _ = context.clock.schedule(after: settings.expiryInterval, for: .node) { [weak self] in self?.expire() }
        }
    }

    /// Removes what is older than an archive keeps it.
    func expire(_ archive: Archive) {
        guard archive.retentionDays > 0 else { return }
        let day = context.firstDay(keeping: archive.retentionDays, of: archive.bus.account)
        context.store.expireArchive(archive.number, before: day) { [weak self] result in
            switch result {
            case .success(let removed): if removed != .zero { self?.measure(archive.number) }
            case .failure(let error): self?.context.notice(.storeFailed(error))
            }
        }
    }

    /// Lets go of an archive that was deleted.
    func forget(_ number: UInt64, of owner: AccountID) {
        note(.zero, of: number, owner)
        empty(number)
    }

    /// Removes the events of an archive that was deleted. What fails is done with the next round.
    func empty(_ number: UInt64) {
        writer.discard(number)
        context.store.expireArchive(number, before: nil) { [weak self] result in
            switch result {
            case .success: self?.context.catalog.forgetArchive(number)
            case .failure(let error): self?.context.notice(.storeFailed(error))
            }
        }
    }

    /// Looks up the sizes that have changed.
    private func measure() {
        guard !isStopped else { return }
        let numbers = changed.sorted()
        changed = []
        context.clock.inPieces(numbers[...], for: .node, of: 16, pause: .milliseconds(10)) { [weak self] number in
            self?.measure(number)
        } then: { [weak self] in
            _ = self?.context.clock.schedule(after: Self.sizeInterval, for: .node) { [weak self] in self?.measure() }
        }
    }

    /// Each megabyte causes a look, because events take much less on the disk.
    private func noteWritten(_ events: [ArchivedEvent], to number: UInt64) {
        changed.insert(number)
        guard !isStopped, let owner = state.owner(ofArchive: number) else { return }
        let bytes: Int = events.reduce(0) { $0 + $1.envelopeBytes }
        let before: Int = unmeasured[number] ?? 0
        unmeasured[number] = before + bytes
        context.ledger[owner].archivedBytes += bytes
        if (before + bytes) >> 20 > before >> 20 { measure(number) }
    }

    private func note(_ size: ArchiveSize, of number: UInt64, _ owner: AccountID) {
        let estimate: Int = unmeasured.removeValue(forKey: number) ?? 0
        context.ledger[owner].archivedBytes += Int(size.bytes) - Int(sizes[number]?.bytes ?? 0) - estimate
        sizes[number] = size == .zero ? nil : size
    }

    private func measure(_ number: UInt64) {
        context.store.archiveDays(number) { [weak self] result in
            guard let self, let owner = state.owner(ofArchive: number) else { return }
            switch result {
            case .success(let days): note(days.reduce(.zero) { $0 + $1.size }, of: number, owner)
            // The next look comes in a minute.
            case .failure: changed.insert(number)
            }
        }
    }
}
