import EmbeddedStore
import Foundation
import SansIO
import StorePorts
import Synchronization
import TLS
import Testing

@testable import Backups
@testable import Offsite
@testable import RootKeys

/// A real store that counts in one row, its uploader, and a bucket in memory. The test moves the clock and takes each step.
///
/// Unchecked, so that the bucket's faults can use it. They run on the test's thread.
final class UploadScene: @unchecked Sendable {
    final class Shared: Sendable {
        let time = Mutex(Timestamp(milliseconds: 1_000_000_000_000))
        let key = Mutex<WrappedStoreKey?>(UploadScene.wrapped(by: "first"))
        let successors = Mutex<[Incarnation]>([])
        /// The log of a cell, which commits at once. It has lost the first `trimmed` entries.
        let log = Mutex<(entries: [[UInt8]], trimmed: Int, queue: CommitQueue?)>(([], 0, nil))
        let hasLease = Mutex(true)
        /// Whether the store has the row of a `RestoredBackup`.
        let isRestored = Mutex(false)
        /// The reasons for which the uploader has asked for a new start.
        let restarts = Mutex<[String]>([])
        let pauseFailure = Mutex<StoreError?>(nil)
    }

    static let key = StoreKey(bytes: [UInt8](repeating: 7, count: 32))

    let bucket: MemoryBucket
    let shared = Shared()
    let repository: Repository
    private(set) var uploader: Uploader!
    private(set) var keyring: BackupKeyring!
    /// When each count was acknowledged.
    private(set) var written: [Timestamp] = []

    private let folder = NSTemporaryDirectory() + "busbar-upload-" + UUID().uuidString
    private let isInCell: Bool
    private var policy = UploadPolicy(interval: .seconds(2), retention: .seconds(2 * 86_400))
    private let turns = BlockingTurns()
    private var store: EmbeddedStore?
    private var lastMark = Timestamp.zero
    private var writer: UInt64 = 0

    var now: Timestamp { shared.time.withLock { $0 } }
    var status: UploadStatus { uploader.status }

    init(
        isInCell: Bool = false,
        bucket: MemoryBucket = MemoryBucket(pageSize: 20),
        _ change: (inout UploadPolicy) -> Void = { _ in }
    ) throws {
        (self.isInCell, self.bucket) = (isInCell, bucket)
        repository = try Repository(bucket: bucket, key: Self.key)
        change(&policy)
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        try restart()
    }

    deinit {
        close()
        try? FileManager.default.removeItem(atPath: folder)
    }

    static func wrapped(by rootKey: String, secret: [UInt8] = key.bytes) -> WrappedStoreKey? {
        let holder = rootKey == "vault" ? "vault" : "file"
        return WrappedStoreKey(
            keyID: "k",
            holder: holder,
            rootKey: rootKey,
            ciphertext: Base64.encode(secret),
            time: "t"
        )
    }

    /// Opens the bucket as another machine does.
    func open(kit: RecipientKey? = nil, rootKey: String? = nil) throws -> OpenedRepository {
        try Repository.open(ReadOnlyBucket(bucket), kit: kit) { wrapped in
            guard wrapped.rootKey == rootKey else { throw RootKeyFailure("needs \(wrapped.rootKey)") }
            return StoreKey(bytes: Array(try #require(Data(base64Encoded: wrapped.ciphertext))))
        }
    }

    func edit(_ operation: (BackupKeyring, @escaping StoreCompletion<Void>) -> Void) throws {
        try turns.wait { operation(keyring, $0) }
    }

    func configure(_ change: ConfigurationChange) throws {
        let store = try #require(store)
        try turns.wait { store.configure([change], completion: $0) }
    }

    /// Does what a node does before it serves. Returns the incarnation that supersedes it.
    func withdrawSwitch() throws -> Incarnation? {
        let store = try #require(store)
        let row = try #require(try turns.wait { store.configuration(keys: [PlannedSwitch.row], completion: $0) }[0])
        let successor = try #require(PlannedSwitch(row: row.value)).withdraw(in: repository, now: now)
        if successor == nil { try configure(PlannedSwitch.removal) }
        return successor?.incarnation
    }

    func close() {
        guard let store else { return }
        _ = try? turns.wait { done in store.close { done(.success(())) } }
        self.store = nil
    }

    /// A new process, or the next leader. The former uploader gets no further step.
    func restart() throws {
        close()
        var configuration = EmbeddedStoreConfiguration(directory: folder + "/data")
        (configuration.minimumFreeBytes, configuration.journalSegmentBytes) = (0, 1 << 16)
        let store = try EmbeddedStore.open(
            configuration: configuration,
            changes: isInCell ? lead() : nil,
            executor: turns.add
        )
        self.store = store
        _ = try turns.wait { store.recover(visit: { _ in }, completion: $0) }
        keyring = BackupKeyring(store: store, cipher: OpenSSLCipher())
        try edit { $0.load(completion: $1) }
        let clock: @Sendable () -> Timestamp = { [shared] in shared.time.withLock { $0 } }
        var ports = UploadPorts(
            source: StoreUploads(
                StoreSource(
                    StoreFeed(of: store, bufferBytes: 200_000, clock: clock),
                    origin: BackupManifest.Origin(cell: "hub", node: "hub-1", version: "1")
                )
            ),
            isOfCell: isInCell,
            tools: .system,
            open: { [bucket] in bucket },
            key: { [shared] in shared.key.withLock { $0 }.map { StoreKeyForms(Self.key, $0) } },
            backupKeys: keyring.shared,
            wrap: { [shared] secret in
                let root = try #require(shared.key.withLock { $0 })
                return try #require(Self.wrapped(by: root.rootKey, secret: secret)).encoded
            },
            clock: clock,
            onSuperseded: { [shared] record in shared.successors.withLock { $0.append(record.incarnation) } }
        )
        if shared.isRestored.withLock({ $0 }) {
            ports.clearRestored = { [shared] in shared.isRestored.withLock { $0 = false } }
        }
        ports.switching = SwitchPorts { [unowned self] row in
            if let failure = shared.pauseFailure.withLock({ $0 }) { throw failure }
            try configure(row.change)
            close()
        } restart: { [shared] reason in
            shared.restarts.withLock { $0.append(reason) }
        }
        writer += 1
        let log = TrustLog { _, _, _ in }
        uploader = Uploader(.first, policy: policy, ports: ports, writer: writer, log: log)
    }

    private func lead() -> CommitQueue {
        let read: CommitQueue.Reader = { [shared] index, _ in
            let (entries, trimmed, _) = shared.log.withLock { $0 }
            guard (trimmed...entries.count).contains(Int(index)) else { return nil }
            let changes = Array(entries.dropFirst(Int(index)).prefix(50))
            let isComplete = Int(index) + changes.count == entries.count && shared.hasLease.withLock { $0 }
            return ChangeRun(first: index + 1, changes: changes, isComplete: isComplete)
        }
        let applied = UInt64(shared.log.withLock { $0.entries.count })
        let queue = CommitQueue(appliedIndex: applied, read: read) { [shared] changes, number in
            shared.log.withLock { log in
                log.entries += changes
                log.queue?.accepted(number, index: UInt64(log.entries.count))
                log.queue?.committed(upTo: UInt64(log.entries.count))
            }
        }
        shared.log.withLock { $0.queue = queue }
        mark()
        return queue
    }

    private func mark() {
        let mark = StoreMark(time: now, format: StoreMark.newestFormat)
        lastMark = mark.time
        shared.log.withLock { log in
            log.entries.append(mark.entry)
            log.queue?.marked(mark, at: UInt64(log.entries.count))
        }
    }

    func pass(_ duration: Duration) { shared.time.withLock { $0 = $0 + duration } }

    /// Counts up, with bytes that do not compress.
    func write(bytes: Int = 10) throws {
        pass(.milliseconds(1))
        if isInCell, now - lastMark >= .seconds(1) { mark() }
        var number = UInt64(written.count)
        let noise = (0..<bytes).map { _ in
            number = number &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return UInt8(number >> 56)
        }
        let rows = [
            ConfigurationChange(key: "count", value: Array(String(written.count + 1).utf8)),
            ConfigurationChange(key: "noise", value: noise),
        ]
        let store = try #require(store)
        try turns.wait { store.configure(rows, completion: $0) }
        pass(.milliseconds(1))
        written.append(now)
        pass(.milliseconds(1))
    }

    /// Changes more than the buffer or the log keeps.
    func overflow() throws {
        for _ in 0..<(isInCell ? 1 : 3) { try write(bytes: 90_000) }
        guard isInCell else { return }
        shared.log.withLock { $0.trimmed = $0.entries.count }
        mark()
    }

    /// Lets an interval pass, and each job do what is due.
    func settle() {
        pass(.seconds(2))
        for _ in 0..<3 {
            uploader.stepChanges()
            uploader.stepCheckpoints()
        }
        uploader.stepWatch()
    }

    func fail(_ fault: MemoryBucket.Fault?) { bucket.setFaults { _ in fault } }

    /// What a restore gives, up to a missing object. It does not use the bucket with the faults.
    func restore(until: Timestamp? = nil, generations: [BackupGeneration]? = nil) throws -> (
        count: Int, point: RecoveryPoint, isWhole: Bool
    ) {
        let copy = MemoryBucket()
        copy.objects = bucket.objects
        let place = "\(folder)/\(UUID().uuidString)"
        let chain = try Repository(bucket: copy, key: Self.key, generations: generations ?? keyring.keys.generations)
            .restore(until: until, to: place)
        var changes: [StoredChange] = []
        let outcome = try Repository.attempt {
            while let next = try chain.next() { changes += next }
            try chain.confirmEnd()
        }
        try Backup(at: place).restore(to: place + ".data") { store throws(StoreError) in
            for change in changes { try store.apply(change.bytes) }
        }
        let row = try ReadOnlyRows.configuration("count", in: place + ".data")
        return (
            row.flatMap { Int(String(decoding: $0.value, as: UTF8.self)) } ?? 0, chain.point,
            (try? outcome.get()) != nil
        )
    }

    /// A restore gives all that the status promises.
    func expectHonest(_ comment: Comment? = nil, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let status = status
        guard let point = status.recoveryPoint else { return }
        let restored = try restore()
        #expect(restored.point.time >= point.time, comment, sourceLocation: sourceLocation)
        let promised = written.count { $0 <= max(point.time, status.currentAt) }
        #expect(restored.count >= promised, comment, sourceLocation: sourceLocation)
    }

    /// Nothing would be lost, and the status says so.
    func expectCurrent(_ comment: Comment? = nil, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let restored = try restore()
        #expect(restored.count == written.count && restored.isWhole, comment, sourceLocation: sourceLocation)
        #expect(status.failures == [:] && status.lag(at: now) == .zero, comment, sourceLocation: sourceLocation)
        let point = try #require(status.recoveryPoint, comment, sourceLocation: sourceLocation)
        #expect(
            point.index == restored.point.index && point.time <= restored.point.time,
            comment,
            sourceLocation: sourceLocation
        )
    }

    func names(in folder: String) -> [String] { bucket.objects.keys.filter { $0.contains(folder + "/") }.sorted() }
}
