import SansIO
import StorePorts
import Synchronization

/// When the uploader does what.
package struct UploadPolicy: Sendable {
    package var interval: Duration
    package var retention: Duration
    /// Changes are uploaded before the interval ends once they have this size.
    package var batchBytes: Int = 7 << 20
    /// A checkpoint is due when the changes since the last one exceed its size and this one.
    package var checkpointFloorBytes: Int = 64 << 20
    /// But not sooner than this after the last one, because each reads the whole store.
    package var checkpointPause: Duration = .seconds(300)

    package init(interval: Duration, retention: Duration) { (self.interval, self.retention) = (interval, retention) }
}

/// The surroundings of the uploader. Its threads call them.
package struct UploadPorts: Sendable {
    package var source: any UploadSource
    /// Whether the changes outlast the process, so that it is a gap if the stream in the bucket cannot be continued.
    package var isOfCell: Bool
    package var tools: BackupTools
    /// Called again after a failure.
    package var open: @Sendable () throws -> any Bucket
    /// Nil while the store is not encrypted.
    package var key: @Sendable () -> StoreKeyForms?
    package var backupKeys: SharedBackupKeys
    /// Encrypts a secret with the root key that the store key is wrapped with, as ``Repository/open(_:tools:kit:unwrap:)`` expects it.
    package var wrap: @Sendable ([UInt8]) throws -> [UInt8]
    package var clock: @Sendable () -> Timestamp
    /// Gets the record of a higher incarnation. The uploader then ends.
    package var onSuperseded: @Sendable (IncarnationRecord) -> Void
    /// Only for a store with the row of a ``RestoredBackup``: removes that durably.
    package var clearRestored: (@Sendable () throws -> Void)?
    /// Nil for a node that takes part in no planned switch.
    package var switching: SwitchPorts?

    package init(
        source: any UploadSource,
        isOfCell: Bool,
        tools: BackupTools,
        open: @escaping @Sendable () throws -> any Bucket,
        key: @escaping @Sendable () -> StoreKeyForms?,
        backupKeys: SharedBackupKeys,
        wrap: @escaping @Sendable ([UInt8]) throws -> [UInt8],
        clock: @escaping @Sendable () -> Timestamp,
        onSuperseded: @escaping @Sendable (IncarnationRecord) -> Void
    ) {
        self.source = source
        self.isOfCell = isOfCell
        self.tools = tools
        self.open = open
        self.key = key
        self.backupKeys = backupKeys
        self.wrap = wrap
        self.clock = clock
        self.onSuperseded = onSuperseded
    }
}

/// All that lets readers open the backup.
struct KeyMaterial: Equatable, Sendable {
    let store: StoreKeyForms
    let keys: BackupKeys
    let escrow: [UInt8]?
}

/// A new generation is being written. That takes a moment, and is no failure.
struct KeysAreChanging: Error {}

/// What each job of the uploader needs.
final class UploadContext: Sendable {
    let incarnation: Incarnation
    let policy: UploadPolicy
    let ports: UploadPorts
    let log: TrustLog
    private let state: Mutex<UploadState>
    private let opened: Mutex<Repository?> = Mutex(nil)
    /// Keeps an earlier escrow from overtaking a later one.
    private let storing: Mutex<Void> = Mutex(())

    init(_ incarnation: Incarnation, _ policy: UploadPolicy, _ ports: UploadPorts, log: TrustLog) {
        (self.incarnation, self.policy, self.ports, self.log) = (incarnation, policy, ports, log)
        state = Mutex(UploadState(startedAt: ports.clock()))
    }

    var current: UploadState { state.withLock { $0 } }

    @discardableResult
    func update<Value: Sendable>(_ change: (inout UploadState) -> Value) -> Value {
        let (value, hasNewGap) = state.withLock { state in
            let gaps = state.status.gaps
            return (change(&state), state.status.gaps > gaps)
        }
        if hasNewGap { log.warning("the offsite backup has a gap, and needs a new checkpoint") }
        return value
    }

    /// True also without a time, and after the clock was set back that far, which would otherwise delay the work.
    func hasPassed(_ duration: Duration, since time: Timestamp?) -> Bool {
        time.map { .milliseconds(abs(ports.clock().milliseconds - $0.milliseconds)) >= duration } ?? true
    }

    func material() throws -> KeyMaterial {
        guard let key: StoreKeyForms = ports.key() else {
            throw RepositoryFailure("the store is not encrypted: run `busbar encryption enable`")
        }
        let shared: SharedBackupKeys.Content = ports.backupKeys.content.withLock { $0 }
        guard let keys: BackupKeys = shared.keys else { throw KeysAreChanging() }
        return KeyMaterial(store: key, keys: keys, escrow: shared.escrow)
    }

    var hasStoredKeys: Bool {
        guard case .success(let present) = Result(catching: material) else { return false }
        return current.storedKeys == present
    }

    func repository() throws -> Repository { try repository(with: try material()) }

    /// Call it after the data to be written were read, since they may contain the secret of a new generation.
    func repositoryForWriting() throws -> Repository {
        let present: KeyMaterial = try material()
        // No object may precede the envelopes that open it.
        if current.storedKeys?.keys.generation != present.keys.generation { try storeKeys() }
        return try repository(with: present)
    }

    private func repository(with material: KeyMaterial) throws -> Repository {
        try opened.withLock { opened in
            if let opened, opened.sealer.generation == material.keys.generation { return opened }
            let repository: Repository = try Repository(
                bucket: try opened?.bucket ?? counting(try open()),
                storeKey: material.store.plain,
                generations: material.keys.generations,
                tools: ports.tools
            )
            opened = repository
            return repository
        }
    }

    private func counting(_ bucket: any Bucket) -> any Bucket {
        CountingBucket(bucket: bucket) { [weak self] request in
            let end = self?.beginCall()
            return { [weak self] bytes in
                end?()
                self?.update { state in
                    state.status.requests[request, default: 0] += 1
                    state.status.uploadedBytes += bytes
                }
            }
        } onArchived: { [weak self, clock = ports.clock] in
            let now: Timestamp = clock()
            self?.update { $0.status.archivedSeenAt = now }
        }
    }

    private func open() throws -> any Bucket {
        let end = beginCall()
        defer { end() }
        return try ports.open()
    }

    /// Shows a call in the status until the result is called, because one that hangs reports no failure.
    private func beginCall() -> () -> Void {
        let time = ports.clock()
        update { $0.status.pendingCalls.append(time) }
        return { [self] in
            update { state in
                guard let position = state.status.pendingCalls.firstIndex(of: time) else { return }
                state.status.pendingCalls.remove(at: position)
            }
        }
    }

    /// Reports the newest checkpoint of a listing if it is another writer's, and returns whether it is.
    @discardableResult
    func noteNewest(_ name: CheckpointName?) -> Bool {
        let now = ports.clock()
        guard let name, update({ $0.noteNewest(name, at: now) }) else { return false }
        let text = "another copy of this store has displaced the backup with \(name.text). Stop that copy"
        note(.rival, failure: RepositoryFailure(text))
        return true
    }

    func closeBucket() { opened.withLock { $0 }?.bucket.close() }

    /// It also refuses the URL of another store, so it precedes all other writes.
    func storeKeys() throws {
        try storing.withLock { _ in
            let present: KeyMaterial = try material()
            let repository: Repository = try repository(with: present)
            let now: Timestamp = ports.clock()
            try repository.put(wrappedKey: present.store.wrapped, of: incarnation, now: now)
            try repository.putEnvelopes(present.keys, present.store, now: now, wrap: ports.wrap)
            if let escrow: [UInt8] = present.escrow { try repository.put(escrow: escrow, of: incarnation) }
            update { $0.storedKeys = present }
        }
    }

    /// Cancels long work once the uploader has ended.
    func requireRunning() throws {
        if current.isOver { throw StoreError(.closed, "the uploader has ended") }
    }

    /// Records the outcome of a job, and logs only when it begins or ceases to fail.
    func note(_ job: UploadStatus.Job, failure error: (any Error)?) {
        guard (error as? StoreError)?.code != .closed, !(error is KeysAreChanging), !current.isOver else { return }
        let reason = error.map { ($0 as? StoreError)?.message ?? "\($0)" }
        let former = update { state in
            defer { state.status.failures[job] = reason }
            return state.status.failures[job]
        }
        if let reason, former == nil {
            log.error("the offsite backup fails", ["job": job.rawValue, "reason": reason])
        } else if reason == nil, former != nil {
            log.notice("the offsite backup works again", ["job": job.rawValue])
        }
    }
}

/// Reports the beginning of each call, and its end with the bytes that it has stored.
private struct CountingBucket: Bucket {
    let bucket: any Bucket
    let begin: @Sendable (UploadStatus.Request) -> (_ bytes: Int) -> Void
    let onArchived: @Sendable () -> Void

    func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        var stored = 0
        let end = begin(.put)
        defer { end(stored) }
        try bucket.put(name, content)
        stored = content.count
    }

    func get(_ name: String) throws(BucketFailure) -> [UInt8]? {
        let end = begin(.get)
        defer { end(0) }
        return try bucket.get(name)
    }

    func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        let end = begin(.list)
        defer { end(0) }
        let page: BucketPage = try bucket.page(prefix: prefix, after: after, continuation: continuation)
        if page.entries.contains(where: \.isArchived) { onArchived() }
        return page
    }

    func delete(_ name: String) throws(BucketFailure) {
        let end = begin(.delete)
        defer { end(0) }
        try bucket.delete(name)
    }

    func close() { bucket.close() }
}
