import SansIO
import StorePorts

/// Keeps a checkpoint in the bucket that the uploaded changes continue, and prunes. A step may take hours.
struct CheckpointKeeper: Sendable {
    private static let longestCheckpointAge: Duration = .seconds(86_400)
    private static let auditInterval: Duration = .seconds(3_600)
    private static let pruningInterval: Duration = .seconds(6 * 3_600)
    /// Of the first audit and pruning, which a leader should reach even if it never lasts for hours.
    private static let firstDelay: Duration = .seconds(60)

    private let context: UploadContext
    private let started: Timestamp
    private var hasJoined: Bool = false
    /// Whether a restored store must stay out of the bucket. Nil until that is known.
    private var isHeld: Bool?
    /// It waits for the changes that make it consistent.
    private var uploaded: UploadedCheckpoint?
    private var failures: Int = 0
    /// Whether the current attempt has read the store, which is too costly to repeat every few seconds.
    private var hasReadStore: Bool = false
    private var lastAudit: Timestamp?
    private var lastPruning: Timestamp?

    init(_ context: UploadContext) { (self.context, started) = (context, context.ports.clock()) }

    /// Returns how long to wait before the next step.
    mutating func step() -> Duration {
        // The store has closed, and the standby depends on the objects that are there.
        guard context.current.drain == nil else { return .seconds(1) }
        do {
            if isHeld == nil { isHeld = try mustHold() }
            if isHeld == true { return .seconds(60) }
            if !hasJoined { try join() }
            if uploaded == nil, isCheckpointDue { try uploadCheckpoint() }
            if let uploaded, try !commit(uploaded) { return .milliseconds(50) }
            if isDue(Self.auditInterval, since: lastAudit), try !audit() { return .zero }
        } catch {
            // A purge of the store's files is routine, and costs only this attempt.
            if (error as? StoreError)?.code != .conflict { context.note(.checkpoint, failure: error) }
            failures += 1
            defer { hasReadStore = false }
            return .seconds(min(1 << min(failures - 1, 9), hasReadStore ? 300 : 10))
        }
        (failures, hasReadStore) = (0, false)
        context.note(.checkpoint, failure: nil)
        if isDue(Self.pruningInterval, since: lastPruning) { prune() }
        return .seconds(1)
    }

    private func isDue(_ interval: Duration, since last: Timestamp?) -> Bool {
        context.hasPassed(last == nil ? Self.firstDelay : interval, since: last ?? started)
    }

    /// Every write to the bucket follows from ``join()``, which follows this.
    private func mustHold() throws -> Bool {
        guard let clearRestored = context.ports.clearRestored else { return false }
        guard try context.repository().hasBackup(of: context.incarnation) else {
            // Otherwise the next leader would take this store's own backup for the original's.
            try context.requireRunning()
            try clearRestored()
            return false
        }
        let text =
            "it came from a backup in a directory, and writes nothing over the original's backup in the bucket. "
            + "If it replaces the original, stop it and run `busbar promote`"
        context.note(.checkpoint, failure: nil)
        context.note(.restored, failure: RepositoryFailure(text))
        return true
    }

    /// Finds what an earlier leader or process has left, and continues its stream if the log allows that.
    private mutating func join() throws {
        try context.storeKeys()
        let repository = try context.repository()
        let tail = try repository.tail(of: context.incarnation)
        context.update { $0.adopt(tail, expecting: nil) }
        if let tail, context.ports.isOfCell {
            if let run = try repository.lastChanges(of: tail),
                try context.ports.source.resume(tail.point.stream, after: run)
            {
                context.update { state in
                    state.follow(tail.point)
                    return state.adopt(tail, expecting: tail.point)
                }
            } else {
                context.update { $0.noteGap() }
            }
        }
        hasJoined = true
    }

    private var isCheckpointDue: Bool {
        let (state, policy) = (context.current, context.policy)
        guard let stream = state.stream, stream.isRestorable, !stream.hasEnded, let last = state.status.checkpoint
        else { return true }
        guard stream.uploaded.index > last.end else { return false }
        let isOutgrown = state.sizes.changes > max(state.sizes.checkpoint, policy.checkpointFloorBytes)
        return context.hasPassed(isOutgrown ? policy.checkpointPause : Self.longestCheckpointAge, since: last.time)
    }

    private mutating func uploadCheckpoint() throws {
        // This fails first while the bucket is away.
        try context.storeKeys()
        hasReadStore = true
        let (context, incarnation) = (context, context.incarnation)
        let checkpoint = try context.ports.source.checkpoint { stream, start in
            let point = RecoveryPoint(incarnation: incarnation, stream: stream, index: start, time: .zero)
            context.update { $0.follow(point) }
        }
        defer {
            checkpoint.release()
            context.update { $0.status.progress = nil }
        }
        let point = RecoveryPoint(
            incarnation: incarnation,
            stream: checkpoint.stream,
            index: checkpoint.start,
            // Never ahead of the clock that dates the changes.
            time: min(checkpoint.time, context.ports.clock())
        )
        let outcome = Result {
            try context.repositoryForWriting().upload(checkpoint.files(), at: point, end: checkpoint.end) {
                progress in
                context.update { $0.status.progress = progress }
                try context.requireRunning()
            }
        }
        // If the store has removed the files, its reason is the better one.
        try checkpoint.check()
        uploaded = try outcome.get()
        context.update { $0.awaitedIndex = checkpoint.end }
    }

    /// Returns false while the changes up to the checkpoint's end are still to come.
    private mutating func commit(_ checkpoint: UploadedCheckpoint) throws -> Bool {
        let stream = context.current.stream
        let isConsistent = stream?.uploaded.index ?? 0 >= checkpoint.name.end
        guard isConsistent || stream?.hasEnded != false else { return false }
        // After a lost response, a new checkpoint is as safe as a retry, and finds these pieces.
        uploaded = nil
        context.update { $0.awaitedIndex = 0 }
        try context.requireRunning()
        guard isConsistent else { throw RepositoryFailure("changes were dropped before the checkpoint was complete") }
        try context.repositoryForWriting().commit(checkpoint)
        guard try compareWithBucket() else {
            throw RepositoryFailure("the bucket does not list all objects that were uploaded, or has a second writer")
        }
        context.update { $0.status.checkpoints += 1 }
        let bytes = checkpoint.progress
        context.log.info(
            "a checkpoint is offsite",
            ["bytes": "\(bytes.totalBytes)", "uploadedBytes": "\(bytes.transferredBytes)"]
        )
        return true
    }

    /// Notices objects that something else has deleted, such as a lifecycle rule. Returns whether the backup is whole.
    private mutating func audit() throws -> Bool {
        try context.storeKeys()
        let isWhole = try compareWithBucket()
        lastAudit = context.ports.clock()
        return isWhole
    }

    private func compareWithBucket() throws -> Bool {
        let expected = context.current.stream?.uploaded
        let tail = try context.repository().tail(of: context.incarnation)
        return !context.noteNewest(tail?.checkpoint) && context.update { $0.adopt(tail, expecting: expected) }
    }

    private mutating func prune() {
        let (context, now) = (context, context.ports.clock())
        var isInterrupted = false
        let cutoff: Timestamp = now + context.policy.retention * -1
        let tick: () throws -> Void = {
            try context.requireRunning()
            // Deleting a day of objects takes long, and a gap must not wait for it.
            isInterrupted = context.current.stream.map { $0.hasEnded || !$0.isRestorable } ?? false
            if isInterrupted { throw CancellationError() }
        }
        do {
            let material: KeyMaterial = try context.material()
            let repository: Repository = try context.repository()
            let isLocked: Bool = try Self.meetsLock {
                try repository.prune(context.incarnation, before: cutoff, key: material.store.wrapped, tick: tick)
            }
            try repository.pruneRest(context.incarnation, before: cutoff, material.keys, material.store, tick: tick)
            context.update { $0.status.isPruningLocked = isLocked }
            lastPruning = now
            context.note(.pruning, failure: nil)
        } catch {
            guard !isInterrupted else { return }
            // The next attempt comes in ten minutes, before the alert does.
            lastPruning = now + (.seconds(600) - Self.pruningInterval)
            context.note(.pruning, failure: error)
        }
    }

    /// A bucket that keeps objects longer than the retention is no failure. A later pruning goes on when their locks have ended.
    private static func meetsLock(_ prune: () throws -> Void) throws -> Bool {
        do { try prune() } catch let failure as BucketFailure where failure.cause == .locked { return true }
        return false
    }
}

extension Repository {
    /// The last changes of a tail that can be restored, by which a leader recognizes the stream in its log.
    fileprivate func lastChanges(of tail: RepositoryTail) throws -> UploadRun? {
        guard tail.point.index >= tail.checkpoint.end else { return nil }
        // Changes wait for this, so it does not list those of the whole day again.
        var end = tail.point
        end.time = .zero
        let name = try changes(beyond: end).map(\.name)
            .last { $0.part == 0 && $0.after < $0.last && $0.last == tail.point.index }
        guard let name, case .success(let batch) = try Self.attempt({ try batch(name) }) else { return nil }
        return UploadRun(first: batch.after + 1, changes: batch.changes.map(\.bytes), isComplete: false)
    }
}
