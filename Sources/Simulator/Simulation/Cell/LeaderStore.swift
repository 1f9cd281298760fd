import Consensus
import Replication
import StorePorts

/// The ``StoreModel`` of the leader: submits the changes of clients, and acknowledges them where the driver says they are committed.
final class LeaderStore: CommitQueuePort {
    var isFull: Bool = false
    var roomBytes: UInt64 = .max
    var appliedIndex: UInt64 { site.store.state.index }

    private let site: CellSite
    private let machine: Machine
    private unowned let driver: CellDriver
    private let disk: MemberDisk
    private let checker: CellChecker
    /// Submissions that are not in the log yet, by their number.
    private var submitted: [UInt64: [CellChange]] = [:]
    /// The numbers of the changes that are in the log and not applied, by index.
    private var waiting: [UInt64: UInt64] = [:]
    private var completions: [UInt64: (Bool) -> Void] = [:]
    private var lastSubmission: UInt64 = 0
    private var mark: (index: UInt64, format: UInt8) = (0, 1)
    private var commitIndex: UInt64 = 0
    private var isApplying: Bool = false
    private var hasEnded: Bool = false
    private var onClosed: (() -> Void)?

    init(_ site: CellSite, driver: CellDriver, disk: MemberDisk, checker: CellChecker) {
        (self.site, machine, self.driver, self.disk, self.checker) = (site, site.machine, driver, disk, checker)
    }

    /// Submits changes as the journal does, or as rows, which refer to an earlier change if the format allows it.
    func submit(_ changes: [CellChange]) {
        guard !isFull else { return checker.count("refused changes") }
        guard machine.generator.chance(0.5) else { return send(changes, as: .frames) }
        let mayRefer = mark.format >= StoreMark.formatWithReferences
        send(changes, as: .rows, reference: mayRefer ? site.store.reference(after: mark.index) : nil)
    }

    /// Submits a change, and completes with whether it was applied or refused.
    func write(_ change: CellChange, completion: @escaping (Bool) -> Void) {
        completions[change.number] = completion
        send([change], as: .rows)
    }

    private func send(_ changes: [CellChange], as kind: ChangeKind, reference: CellChange.Reference? = nil) {
        guard !hasEnded else { return }
        let changes = changes.map { CellChange(number: $0.number, size: $0.size, kind: kind, reference: reference) }
        lastSubmission += 1
        submitted[lastSubmission] = changes
        machine.later(1) { [driver, lastSubmission] in driver.submit(changes.map(\.bytes), lastSubmission) }
    }

    func marked(_ mark: StoreMark, at index: UInt64) { self.mark = (index, mark.format) }

    func accepted(_ number: UInt64, index: UInt64) {
        let changes = submitted.removeValue(forKey: number) ?? []
        for (distance, change) in changes.reversed().enumerated() { waiting[index - UInt64(distance)] = change.number }
    }

    func refused(_ number: UInt64, _ error: StoreError) {
        checker.count("refused changes")
        for change in submitted.removeValue(forKey: number) ?? [] {
            completions.removeValue(forKey: change.number)?(false)
        }
        closeIfIdle()
    }

    func refuseOld(_ number: UInt64, at index: UInt64, isMarked: Bool) -> Bool {
        guard let changes = submitted[number], let reference = changes.first?.reference,
            isMarked || reference.index <= mark.index
        else { return false }
        submitted[number] = nil
        send(changes, as: .rows)
        return true
    }

    func committed(upTo index: UInt64) {
        commitIndex = max(commitIndex, index)
        applySoon()
    }

    func end(_ error: StoreError) {
        hasEnded = true
        closeIfIdle()
    }

    /// Completes when no submission waits any more.
    func close(completion: @escaping () -> Void) {
        onClosed = completion
        closeIfIdle()
    }

    private func closeIfIdle() {
        guard let onClosed, hasEnded || submitted.isEmpty && waiting.isEmpty else { return }
        (self.onClosed, hasEnded) = (nil, true)
        machine.later(1, onClosed)
    }

    /// Makes the store durable up to its latest mark.
    func persist(completion: @escaping (Result<UInt64, StoreError>) -> Void) {
        let index = site.store.marked.index
        machine.later(Int64(1000 + machine.generator.below(100_000))) { [site] in
            site.store.persisted(upTo: index)
            completion(.success(index))
        }
    }

    private func applySoon() {
        guard !isApplying, !hasEnded, appliedIndex < commitIndex else { return }
        isApplying = true
        machine.later(Int64(50 + machine.generator.below(site.applyTime))) { [self] in
            isApplying = false
            guard !hasEnded, let log = disk.log else { return }
            do throws(LogError) {
                let entries = try log.entries(from: appliedIndex + 1, bytes: 1 << 16)
                for entry in entries.prefix(Int(commitIndex - appliedIndex)) { apply(entry) }
            } catch {
                let failure = StoreError(.failed, error.message)
                end(failure)
                return driver.storeFailed(failure)
            }
            closeIfIdle()
            applySoon()
        }
    }

    private func apply(_ entry: LogEntry) {
        site.apply(entry, checker: checker)
        guard let change = waiting.removeValue(forKey: appliedIndex) else { return }
        completions.removeValue(forKey: change)?(true)
        guard site.mayAnswer else { return checker.count("answers after the lease") }
        checker.acknowledged(change, at: appliedIndex, by: site.name)
        checker.checkLease(of: site)
    }
}
