import Accounting
import Delivery
import Router
import SansIO
import StorePorts

/// Gathers the events of archives for a while, and writes those of an archive together: that takes less space and less work.
///
/// Until they are written, the events are safe in the intake journal, and the write settles their deliveries. So most events come
/// here without an attempt. The delivery driver attempts the others: those that it found again after a start, and those that come
/// while much is on its way to the disk.
final class ArchiveWriter {
    private let store: any StorePort
    private let clock: any ClockPort
    private let memory: MemoryLedger
    private let settings: ArchiveSettings
    /// What waits in memory, by the number of the archive.
    private var waiting: [UInt64: ArchiveBatch] = [:]
    private var waitingBytes = 0
    /// Bytes on their way to the disk, by the number of the archive.
    private var writingBytes: [UInt64: Int] = [:]
    private var allWritingBytes: Int = 0
    /// Whether all archives together write much, as when a large event goes to hundreds of them.
    private var isBusy: Bool { allWritingBytes >= 2 * settings.waitingBytes && failures.isEmpty }
    /// What is on its way to the disk, also while the store refuses it, by the number of the archive.
    private var writing: [UInt64: [ArchiveBatch]] = [:]
    /// Why the store does not take the events of an archive now, by the number of the archive.
    private var failures: [UInt64: StoreError] = [:]
    /// How often events are written again after the store has found damage. It refuses everything until its files are open again.
    private static let trialsAfterDamage = 10
    /// Whether an archive still exists.
    var isKept: (UInt64) -> Bool = { _ in true }
    /// Receives the number of an archive that has new events, and these.
    var onWrite: (UInt64, [ArchivedEvent]) -> Void = { _, _ in }
    var onFailure: (StoreError) -> Void = { _ in }

    init(store: any StorePort, clock: any ClockPort, memory: MemoryLedger, settings: ArchiveSettings) {
        self.memory = memory
        self.store = store
        self.clock = clock
        self.settings = settings
    }

    /// Whether events of an archive are only in the intake journal or in a retry queue yet.
    func hasEvents(of archive: UInt64) -> Bool { waiting[archive] != nil || writing[archive] != nil }

    /// Whether events of an archive that were accepted until a time are not written yet.
    func hasEvents(of archive: UInt64, acceptedUntil time: Timestamp) -> Bool {
        if let batch = waiting[archive], batch.begin <= time { return true }
        return writing[archive]?.contains { $0.begin <= time } ?? false
    }

    /// Takes events that are in the intake journal; false if they have to be attempted.
    func gather(
        _ records: ArraySlice<IntakeRecord>,
        _ sequences: ArraySlice<UInt64>,
        of target: UInt64,
        for archive: UInt64
    ) -> Bool {
        guard writingBytes[archive, default: 0] < settings.writingBytes, !isBusy else { return false }
        let batch = batch(of: archive)
        let before = batch.bytes
        guard batch.add(records, sequences, of: target) else { return false }
        waitingBytes += batch.bytes - before
        writeIfMuch(batch)
        return true
    }

    /// Takes the events of attempts. All of them are in the intake journal, or all are in the retry queue.
    func take(
        _ attempts: [DeliveryAttempt],
        for archive: UInt64,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let isParked = attempts.first.map { $0.source != .intake } ?? false
        let isSlow = writingBytes[archive, default: 0] >= settings.writingBytes
        // These wait in the retry queue, because attempts under way would hold up the deliveries to other targets.
        if isParked || isSlow, let failure = failures[archive] {
            return report(.all(attempts.count, .failed(DeliveryFailure(failure))))
        }
        let batch = batch(of: archive)
        let before = batch.bytes
        var unreadable: [Int] = []
        for (index, attempt) in attempts.enumerated() where !batch.add(attempt) { unreadable.append(index) }
        waitingBytes += batch.bytes - before
        let tell = { (outcome: DeliveryOutcome) in
            var results = [DeliveryResult].all(attempts.count, outcome)
            for index in unreadable { results[index].outcome = .failed(.unreadable) }
            report(results)
        }
        // While much is on its way to the disk, the driver counts the attempts, and slows the account down.
        let writesNow: Bool = isParked || isBusy
        if writesNow || isSlow { batch.reports.append(tell) } else { tell(.settled) }
        if writesNow { write(archive) } else { writeIfMuch(batch) }
    }

    private func writeIfMuch(_ batch: ArchiveBatch) {
        if batch.bytes >= settings.gatheredBytes || batch.events.count >= settings.gatheredEvents {
            write(batch.archive)
        } else if waitingBytes >= settings.waitingBytes {
            writeAll()
        }
    }

    private func batch(of archive: UInt64) -> ArchiveBatch {
        if let batch = waiting[archive] { return batch }
        let batch = ArchiveBatch(archive, clock: clock)
        waiting[archive] = batch
        _ = clock.schedule(after: settings.gatheringTime, for: clock.turns.owner) { [weak self, weak batch] in
            guard let self, let batch, waiting[archive] === batch else { return }
            write(archive)
        }
        return batch
    }

    /// Writes what waits for all archives.
    func writeAll() {
        for archive in waiting.keys.sorted() { write(archive) }
    }

    /// Writes what waits for an archive.
    func write(_ archive: UInt64) {
        guard let batch = takeWaiting(archive) else { return }
        writingBytes[archive, default: 0] += batch.bytes
        allWritingBytes += batch.bytes
        writing[archive, default: []].append(batch)
        write(batch)
    }

    private func takeWaiting(_ archive: UInt64) -> ArchiveBatch? {
        guard let batch = waiting.removeValue(forKey: archive) else { return nil }
        waitingBytes -= batch.bytes
        return batch
    }

    /// Writes a batch without the events that the archive has already.
    private func write(_ batch: ArchiveBatch) {
        guard isKept(batch.archive) else {
            letGo(batch)
            return end(batch, .settled)
        }
        guard let reading = batch.repeated.reading(of: batch.archive) else { return add(batch) }
        let owner: WorkOwner = WorkOwner(accountNumber: store.payer?(.archive(batch.archive)))
        memory.reserveRead(reading.bytes, for: owner) { [self] reservation in
            store.archived(reading, within: reservation) { [self] result in
                switch result {
                case .success(let page):
                    batch.take(page)
                    write(batch)
                case .failure(let error):
                    onFailure(error)
                    // Rather an event twice than not at all.
                    let isDamaged = error.code == .corrupt && batch.damages >= Self.trialsAfterDamage
                    if isDamaged { add(batch) } else { retry(batch, after: error) }
                }
            }
        }
    }

    private func add(_ batch: ArchiveBatch) {
        let write = ArchiveWrite(
            archive: batch.archive,
            day: clock.now.day,
            events: batch.events,
            settling: batch.settling,
            finishing: batch.finishing,
            durable: false
        )
        store.archive(write) { [self] result in
            switch result {
            case .success:
                end(batch, .settled)
                onWrite(batch.archive, batch.events)
            case .failure(let error):
                onFailure(error)
                retry(batch, after: error)
            }
        }
    }

    private func retry(_ batch: ArchiveBatch, after error: StoreError) {
        switch error.code {
        case .closed: return end(batch, .failed(DeliveryFailure(error)))
        case .corrupt:
            // The events wait for a failover or a repair.
            batch.damages += 1
            failures[batch.archive] = error
        case .full, .tooLarge, .failed, .conflict: failures[batch.archive] = error
        }
        batch.doubt()
        _ = clock.schedule(after: settings.storeRetryDelay, for: clock.turns.owner) { [weak self] in self?.write(batch)
        }
    }

    private func end(_ batch: ArchiveBatch, _ outcome: DeliveryOutcome) {
        allWritingBytes -= batch.bytes
        let rest = writingBytes[batch.archive, default: 0] - batch.bytes
        writingBytes[batch.archive] = rest > 0 ? rest : nil
        writing[batch.archive]?.removeAll { $0 === batch }
        if writing[batch.archive]?.isEmpty == true { writing[batch.archive] = nil }
        failures[batch.archive] = nil
        for report in batch.reports { report(outcome) }
    }

    /// Lets go of what waits for an archive that was deleted.
    func discard(_ archive: UInt64) {
        guard let batch = takeWaiting(archive) else { return }
        letGo(batch)
        for report in batch.reports { report(.settled) }
    }

    /// Ends the deliveries of events that no archive gets.
    private func letGo(_ batch: ArchiveBatch) {
        if !batch.settling.isEmpty { store.resolve(batch.settling) }
        if !batch.finishing.isEmpty { store.finish(batch.finishing) }
    }

    /// Writes what waits, and does not wait for it: the next process finds in the journal what is not written.
    func stop() { writeAll() }
}
