import Glibc
import StorePorts

/// A corrupt or missing file of the store.
public struct Corruption: Sendable, Equatable {
    /// The path in the data directory. Journal files are reused, so their segments are named instead.
    public var file: String
    /// What is wrong.
    public var detail: String

    /// Stands for events that were lost from the journal. Only a repair clears it, so that somebody sees the loss.
    static let lostEvents: String = "lost events"

    var isLoss: Bool { file == Self.lostEvents }
    var isInJournal: Bool { file.hasPrefix("journal") }
}

extension Corruption {
    init(segment number: UInt64, _ detail: String) { self.init(file: "journal segment \(number)", detail: detail) }

    init(unreadable file: String) { self.init(file: file, detail: "the file is missing or unreadable") }

    init(table number: UInt64, _ detail: String) {
        self.init(file: "rocksdb/" + TableFile.name(number), detail: detail)
    }
}

/// The corruption that is known in one data directory, and the progress of the scrub. Any thread may use it.
///
/// The findings are also in the file `corruption`, so that they survive a restart and a change of role.
public final class StoreIntegrity: Sendable {
    /// The state at one moment.
    public struct Status: Sendable, Equatable {
        /// The known corruption, one entry for each file.
        public var findings: [Corruption] = []
        /// Bytes that the scrub has read in this process.
        public var scrubbedBytes: UInt64 = 0
        /// Scrubs that have begun in this process.
        public var startedScrubs: UInt64 = 0
        /// The number of the last scrub that has ended, counted from one.
        public var lastScrub: UInt64 = 0
        /// Why the last scrub could not read every file; nil if it could.
        public var scrubError: String?
        /// Scrubs that have read every file.
        public var completedScrubs: UInt64 = 0
    }

    /// What the node logs.
    public enum Event: Sendable {
        /// A file is corrupt.
        case found(Corruption)
        /// A check failed, or rows contradict each other, but no corrupt file is known.
        case failed(StoreError)
    }

    struct Shared {
        var status: Status = Status()
        var isScrubRequested: Bool = false
        /// Whether a scrub thread serves requests.
        var hasScrubber: Bool = false
        var acceptsLoss: Bool = false
        var isReplaying: Bool = false
        /// The families in which a compaction met a corrupt table.
        var blockedFamilies: Set<RowFamily> = []
        var nextFailureReport: UInt64 = 0
    }

    let shared: Monitor<Shared> = Monitor(Shared())
    /// Like the findings, it outlives a change of role.
    package let purge: PurgeProgress = PurgeProgress()
    /// Orders the writes of the file, so that readers of the status never wait for the disk.
    private let saving: Monitor<Void> = Monitor(())
    private let path: String
    private let report: @Sendable (Event) -> Void

    private static let maximumFindings: Int = 1000
    private static let failureReportInterval: UInt64 = 10_000_000_000

    /// Reads the findings of a data directory, and reports each of them again.
    public init(directory: String, report: @escaping @Sendable (Event) -> Void = { _ in }) {
        path = DataDirectory.corruptionRecord(in: directory)
        self.report = report
        let findings = (SmallFile.text(at: path) ?? "").split(separator: "\n").map { line in
            Corruption(file: String(line.prefix { $0 != "\t" }), detail: String(line.drop { $0 != "\t" }.dropFirst()))
        }
        shared.withLock { $0.status.findings = findings }
        for finding in findings { report(.found(finding)) }
    }

    /// The current state.
    public var status: Status { shared.withLock { $0.status } }

    /// Whether a file that the store still uses is corrupt.
    public var isCorrupt: Bool { status.findings.contains { !$0.isLoss } }

    /// Whether the store would lose events if it recovered its journal now.
    public var hasCorruptJournal: Bool { status.findings.contains(where: \.isInJournal) }

    /// Whether a member of a cell skips unreadable events as a single node does, because no other member has an intact store.
    public var acceptsLoss: Bool {
        get { shared.withLock { $0.acceptsLoss } }
        set { shared.withLock { $0.acceptsLoss = newValue } }
    }

    /// Whether a member of a cell has yet to replay entries that its store may contain in part. Missing frames are no corruption then.
    package var isReplaying: Bool {
        get { shared.withLock { $0.isReplaying } }
        set { shared.withLock { $0.isReplaying = newValue } }
    }

    /// Asks for a scrub without waiting for the interval.
    ///
    /// - Returns: the number that it will have; nil if the store is not open.
    public func requestScrub() -> UInt64? {
        shared.withLock { state in
            guard state.hasScrubber else { return nil }
            state.isScrubRequested = true
            shared.signal()
            return state.status.startedScrubs + 1
        }
    }

    /// The numbers of the corrupt tables.
    var corruptTables: Set<UInt64> { Set(status.findings.compactMap { TableFile.number(of: $0.file) }) }

    /// Records an error if it means corruption.
    func note(_ error: StoreError) {
        guard error.code == .corrupt else { return }
        guard let table = TableFile.corruptTable(in: error) else { return reportFailure(error) }
        add(Corruption(table: table, error.message))
    }

    func noteFailedCompaction(of family: RowFamily, _ error: StoreError) {
        note(error)
        shared.withLock { state in
            state.blockedFamilies.insert(family)
            shared.signal()
        }
    }

    /// Reports at a limited rate, because each call of a client may meet the same error.
    func reportFailure(_ error: StoreError) {
        let now = monotonicNanoseconds()
        let isDue = shared.withLock { state in
            guard now >= state.nextFailureReport else { return false }
            state.nextFailureReport = now + Self.failureReportInterval
            return true
        }
        if isDue { report(.failed(error)) }
    }

    func add(_ finding: Corruption) {
        let isNew = change { findings in
            let isKnown = findings.contains { finding.isLoss ? $0 == finding : $0.file == finding.file }
            if !isKnown, findings.count < Self.maximumFindings { findings.append(finding) }
        }
        if isNew { report(.found(finding)) }
    }

    /// Removes the findings of files that are intact or no longer used.
    func clear(_ files: Set<String>) {
        _ = change { $0.removeAll { files.contains($0.file) && !$0.isLoss } }
    }

    /// Saves changed findings before others see them, because a member may restart as soon as it does.
    private func change(_ edit: (inout [Corruption]) -> Void) -> Bool {
        saving.withLock { _ in
            let former = status.findings
            var findings = former
            edit(&findings)
            guard findings != former else { return false }
            let lines = findings.map { "\($0.file)\t\($0.detail.split(separator: "\n").joined(separator: " "))\n" }
            do throws(StoreError) {
                if lines.isEmpty { unlink(path) } else { try SmallFile.write(Array(lines.joined().utf8), to: path) }
            } catch {
                reportFailure(error)
            }
            shared.withLock { $0.status.findings = findings }
            return true
        }
    }
}
