import StorePorts

/// The scrub's thread: reads the files of an open store at a limited rate, so that corruption is found while a replica or a backup
/// still has the data. Between reads, it keeps compactions away from corrupt tables.
final class Scrubber: Sendable {
    let integrity: StoreIntegrity
    private let configuration: EmbeddedStoreConfiguration
    private let journal: JournalWatermark
    /// Nil while RocksDB is closed. The lock is held during each use.
    private let rocks: Monitor<RocksSpace?> = Monitor(nil)
    private let isEnding: Monitor<Bool> = Monitor(false)
    private let nextContainment: Monitor<UInt64> = Monitor(0)

    private static let second: UInt64 = 1_000_000_000
    /// Recovery and the replay of a cell's log come first.
    private static let startDelay: UInt64 = 30 * second
    private static let replayTimeout: UInt64 = 5 * second
    private static let retryDelay: UInt64 = 60 * second
    /// The scrub sleeps only when it is this far ahead of its rate, so that small frames cause few wake-ups.
    private static let burst: UInt64 = second / 50

    init(_ configuration: EmbeddedStoreConfiguration, _ integrity: StoreIntegrity, _ journal: JournalWatermark) {
        self.configuration = configuration
        self.integrity = integrity
        self.journal = journal
    }

    /// Allows the scrub to use the database until ``detach()``.
    func attach(_ space: RocksSpace) {
        rocks.withLock { $0 = space }
        integrity.shared.withLock { $0.hasScrubber = true }
    }

    /// Waits until the database is not in use, so that it can be closed.
    func detach() { rocks.withLock { $0 = nil } }

    /// Ends the thread.
    func end() {
        isEnding.withLock { $0 = true }
        detach()
        integrity.shared.withLock { state in
            state.hasScrubber = false
            integrity.shared.signal()
        }
    }

    func run() {
        WorkerThread.lowerPriority()
        let interval = UInt64(configuration.scrubIntervalHours) * 3600 * Self.second
        var next = monotonicNanoseconds() + Self.startDelay
        while wait(until: interval == 0 ? .max : next, orRequest: true) {
            integrity.shared.withLock { state in
                state.isScrubRequested = false
                state.status.startedScrubs += 1
            }
            next = monotonicNanoseconds() + interval
            var failure: StoreError?
            do throws(StoreError) { try scrub() } catch {
                failure = error
                next = monotonicNanoseconds() + Self.retryDelay
                report(error)
            }
            integrity.shared.withLock { state in
                state.status.lastScrub = state.status.startedScrubs
                state.status.scrubError = failure?.message
                if failure == nil { state.status.completedScrubs += 1 }
            }
        }
    }

    private func report(_ error: StoreError) {
        if error.code == .corrupt { return integrity.note(error) }
        if error.code != .closed { integrity.reportFailure(error) }
    }

    /// Returns false when the thread is to end.
    private func wait(until deadline: UInt64, orRequest: Bool = false) -> Bool {
        let shared = integrity.shared
        while true {
            contain()
            shared.lock()
            defer { shared.unlock() }
            if isEnding.withLock({ $0 }) { return false }
            let now = monotonicNanoseconds()
            if now >= deadline || (orRequest && shared.guarded.pointee.isScrubRequested) { return true }
            shared.wait(until: min(deadline, now + Self.second))
        }
    }

    /// A compaction that fails is retried for ever, and writes stall behind it. So its family merges only new tables from then on.
    private func contain() {
        let families = integrity.shared.withLock { $0.blockedFamilies }
        guard !families.isEmpty, monotonicNanoseconds() >= nextContainment.withLock({ $0 }) else { return }
        for family in families {
            do throws(StoreError) {
                try withRocks { rocks throws(StoreError) in
                    try rocks.suspendCompaction(of: family)
                    try rocks.mergeNewTables(of: family, avoiding: integrity.corruptTables)
                }
            } catch {
                report(error)
            }
        }
        nextContainment.withLock { $0 = monotonicNanoseconds() + Self.second / 2 }
    }

    private func withRocks<Value>(_ body: (RocksSpace) throws(StoreError) -> Value) throws(StoreError) -> Value {
        try rocks.withLock { rocks throws(StoreError) in
            guard let rocks else { throw StoreError(.closed, "the store is closed") }
            return try body(rocks)
        }
    }

    private func scrub() throws(StoreError) {
        var unconfirmed = Set(integrity.status.findings.map(\.file))
        let confirm = { [integrity] (finding: Corruption) in
            unconfirmed.remove(finding.file)
            integrity.add(finding)
        }
        let pacer = makePacer()
        for name in ["sequence", "changes"] where SequenceFile.read("\(configuration.directory)/\(name)") == nil {
            confirm(Corruption(unreadable: name))
        }
        for finding in try checkLogs() { confirm(finding) }
        for finding in try checkJournal(pacer) { confirm(finding) }
        // In random order, so that a node that restarts often still reaches every table.
        for number in try liveTables().shuffled() {
            do throws(StoreError) {
                try TableFile.verify("\(configuration.directory)/rocksdb/\(TableFile.name(number))", pacer: pacer)
            } catch {
                guard try liveTables().contains(number) else { continue }
                guard error.code == .corrupt else { throw error }
                confirm(Corruption(table: number, error.message))
            }
        }
        // Suspended compactions need a restart, so the alert stays until then.
        if integrity.shared.withLock({ $0.blockedFamilies.isEmpty }) { integrity.clear(unconfirmed) }
    }

    /// After a power failure, the watermark of a cell's member can be ahead of its frames until it has replayed the log.
    private func checkJournal(_ pacer: ReadPacer) throws(StoreError) -> [Corruption] {
        let wasReplaying: Bool = integrity.isReplaying
        let findings: [Corruption] = try journal.extent.verify(in: configuration.directory + "/journal", pacer: pacer)
            // A segment that was released meanwhile may have been overwritten.
            .filter { $0.segment >= journal.extent.firstSegment }
            .map(\.finding)
        guard wasReplaying, !findings.isEmpty else { return findings }
        let deadline: UInt64 = monotonicNanoseconds() + Self.replayTimeout
        while integrity.isReplaying {
            guard monotonicNanoseconds() < deadline else {
                throw StoreError(.failed, "the journal cannot be verified until this member has replayed the log")
            }
            guard wait(until: monotonicNanoseconds() + Self.second / 10) else {
                throw StoreError(.closed, "the node is stopping")
            }
        }
        return try checkJournal(pacer)
    }

    private func liveTables() throws(StoreError) -> [UInt64] { try withRocks { $0.files().map(\.number) } }

    private func checkLogs() throws(StoreError) -> [Corruption] {
        let directory = configuration.directory
        return try withRocks { rocks throws(StoreError) in
            let (logs, manifest) = try rocks.keepingFiles { () throws(StoreError) in
                let check = RocksLogCheck(rocks: directory + "/rocksdb", changes: directory + "/changes")
                return (try check.logProblems(), try check.manifestProblem())
            }
            // The rows are still in memory. Once tables have them, the corrupt log is not needed.
            if !logs.isEmpty { try rocks.flush(isUrgent: true) }
            return logs + [manifest].compactMap { $0 }
        }
    }

    private func makePacer() -> ReadPacer {
        var due = monotonicNanoseconds()
        return { [self] count in
            let now = monotonicNanoseconds()
            due = max(due, now) + UInt64(count) * Self.second / UInt64(configuration.scrubBytesPerSecond)
            integrity.shared.withLock { $0.status.scrubbedBytes += UInt64(count) }
            return wait(until: due > now + Self.burst ? due : now)
        }
    }
}
