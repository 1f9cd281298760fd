import SansIO
import StorePorts

/// The files of a node's history of events, beside the store and no part of it.
///
/// A thread of its own compresses the blocks and writes them, without synchronising them. The files are removed whole: the oldest
/// when they exceed their room or the disk gets full, and those of troubles after their time. Whatever is wrong with them, the node
/// works on, and a search finds what can be read.
///
/// Sendable: everything is guarded by monitors.
public final class HistoryFiles: Sendable {
    /// Where the files are, and how much room they have.
    public struct Settings: Sendable {
        /// The directory, which is created if it is missing.
        public var directory: String
        /// The most bytes of all files.
        public var maximumBytes: Int
        /// Free bytes of the disk below which the oldest files go.
        public var minimumFreeBytes: UInt64
        /// How long troubles are kept.
        public var troubleTime = Duration.seconds(14 * 86_400)
        /// How long files that are too many or too old can stay when nothing is written.
        var checkInterval = Duration.seconds(60)
        /// How long a search may wait for blocks that are not in the files yet.
        var longestWait = Duration.seconds(5)

        /// Creates settings.
        public init(directory: String, maximumBytes: Int, minimumFreeBytes: UInt64) {
            self.directory = directory
            self.maximumBytes = maximumBytes
            self.minimumFreeBytes = minimumFreeBytes
        }
    }

    /// Calls its second argument with the keys of a block.
    public typealias Keys = @Sendable (UnsafeRawBufferPointer, (UInt32) -> Void) -> Void

    private struct Waiting {
        var blocks: [(part: HistoryPart, bytes: [UInt8])] = []
        var bytes = 0
        var isBusy = true
        var isClosing = false
        var cipher: BlockCipher?
    }

    private let waiting = Monitor(Waiting())
    private let lines: [Monitor<HistoryLine>]
    private let thread = Monitor<WorkerThread?>(nil)
    private let longestWait: UInt64
    /// The most bytes that wait for the thread. What comes then is dropped.
    private static let maximumWaiting = 16 << 20
    /// The most blocks that are read for one question.
    private static let maximumFound = 256

    /// Opens the files, on a thread of their own.
    ///
    /// - Parameters:
    ///   - settings: where they are.
    ///   - keys: finds the keys of a block.
    /// - Throws: `failed` when the system cannot create the thread.
    public convenience init(_ settings: Settings, keys: @escaping Keys) throws(StoreError) {
        try self.init(settings, files: .system, keys: keys)
    }

    init(_ settings: Settings, files: FileOperations, keys: @escaping Keys) throws(StoreError) {
        lines = HistoryPart.allCases.map { Monitor(HistoryLine($0, settings, files: files, keys: keys)) }
        longestWait = UInt64(settings.longestWait.milliseconds) * 1_000_000
        let pause = UInt64(settings.checkInterval.milliseconds) * 1_000_000
        let made = try WorkerThread(name: "busbar-history") { [waiting, lines] in Self.run(waiting, lines, pause) }
        thread.withLock { $0 = made }
    }

    /// Takes a block, and returns at once.
    public func add(_ block: [UInt8], to part: HistoryPart) {
        waiting.withLock { state in
            guard !state.isClosing, state.bytes + block.count <= Self.maximumWaiting else { return }
            state.blocks.append((part, block))
            state.bytes += block.count
        }
        waiting.signal()
    }

    /// Encrypts all blocks that are not written yet. Searches return them as they are stored; see ``EncryptedHistoryBlock``.
    package func encrypt(with cipher: BlockCipher) { waiting.withLock { $0.cipher = cipher } }

    /// Writes what waits, and ends the thread.
    public func close() {
        waiting.withLock { $0.isClosing = true }
        waiting.signal()
        thread.withLock { thread in
            thread?.join()
            thread = nil
        }
        for line in lines { line.withLock { $0.close() } }
    }

    /// Reads the newest blocks that may have one of the keys, up to `bytes`. It can take seconds, so call it beside the shard.
    public func find(_ keys: Set<UInt32>, in part: HistoryPart, bytes: Int = 64 << 20) -> HistoryFindings {
        waitForThread()
        let line = lines[part.rawValue]
        let (search, since, isTrimmed) = line.withLock { ($0.search(for: keys), $0.since, $0.isTrimmed) }
        var findings = search.run(limit: Self.maximumFound, bytes: bytes)
        (findings.since, findings.isTrimmed) = (since, isTrimmed)
        return findings
    }

    /// Reads the blocks of a scan, as those of a node. It can take seconds, so call it beside the shard.
    public func read(_ scan: HistoryScan, as node: UInt32) -> HistoryPage {
        waitForThread()
        var reach = HistoryFindings()
        let files: HistorySearch = lines[scan.part.rawValue].withLock { line in
            reach.since = line.since
            reach.isTrimmed = line.isTrimmed
            return line.search(for: scan.keys)
        }
        var page: HistoryPage = HistoryWalk.run(scan, as: node, in: files)
        page.reach = reach
        return page
    }

    /// Waits until everything that was added is in the files, but not for long.
    private func waitForThread() {
        let deadline = monotonicNanoseconds() + longestWait
        waiting.lock()
        defer { waiting.unlock() }
        while waiting.guarded.pointee.isBusy || !waiting.guarded.pointee.blocks.isEmpty,
            monotonicNanoseconds() < deadline
        {
            waiting.wait(until: deadline)
        }
    }

    private static func run(_ waiting: Monitor<Waiting>, _ lines: [Monitor<HistoryLine>], _ pause: UInt64) {
        WorkerThread.lowerPriority()
        for line in lines { line.withLock { $0.open() } }
        var check = monotonicNanoseconds() + pause
        while let blocks = take(waiting, until: check) {
            if let cipher = waiting.withLock({ $0.cipher }) {
                for line in lines { line.withLock { $0.encrypt(with: cipher) } }
            }
            for (part, block) in blocks { lines[part.rawValue].withLock { $0.write(block) } }
            guard monotonicNanoseconds() >= check else { continue }
            // A standby writes nothing, and others need its disk too.
            for line in lines { line.withLock { _ = $0.makeRoom() } }
            check = monotonicNanoseconds() + pause
        }
    }

    /// The blocks that wait, or none when none have come in time; nil at the end.
    private static func take(
        _ waiting: Monitor<Waiting>,
        until deadline: UInt64
    ) -> [(part: HistoryPart, bytes: [UInt8])]? {
        waiting.lock()
        defer { waiting.unlock() }
        let state = waiting.guarded
        state.pointee.isBusy = false
        waiting.signal()
        while state.pointee.blocks.isEmpty {
            if state.pointee.isClosing { return nil }
            if monotonicNanoseconds() >= deadline { break }
            waiting.wait(until: deadline)
        }
        state.pointee.isBusy = true
        defer { (state.pointee.blocks, state.pointee.bytes) = ([], 0) }
        return state.pointee.blocks
    }
}
