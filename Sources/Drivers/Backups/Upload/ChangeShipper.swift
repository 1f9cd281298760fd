import SansIO
import StorePorts

/// Collects the changes of the current stream, and uploads them one batch at a time, so that the bucket never has a hole.
struct ChangeShipper: Sendable {
    /// Shorter than the interval, because a busy store would drop its changes before that ends.
    private static let pollInterval: Duration = .milliseconds(200)
    private static let heartbeatInterval: Duration = .seconds(60)
    private static let retryInterval: Duration = .seconds(1)

    private let context: UploadContext
    private let writer: UInt64
    /// The ``UploadState/Stream/number`` that the batch belongs to.
    private var number: Int = 0
    private var batch: ChangeBatch = ChangeBatch(stream: 0, after: 0, last: 0, time: .zero, changes: [])
    private var batchBytes: Int = 0
    private var lastUpload: Timestamp?

    init(_ context: UploadContext, writer: UInt64) { (self.context, self.writer) = (context, writer) }

    /// Returns how long to wait before the next step.
    mutating func step() -> Duration {
        do {
            return try advance(isLast: false) ? .zero : Self.pollInterval
        } catch {
            context.note(.changes, failure: error)
            return Self.retryInterval
        }
    }

    /// Uploads all that is left, until a call fails.
    mutating func finish() {
        while (try? advance(isLast: true)) == true {}
    }

    /// Returns whether more changes may be waiting.
    private mutating func advance(isLast: Bool) throws -> Bool {
        guard let stream = context.current.stream else { return false }
        if stream.number != number {
            let start = stream.uploaded
            batch = ChangeBatch(
                stream: start.stream,
                after: start.index,
                last: start.index,
                time: start.time,
                changes: []
            )
            (number, batchBytes, lastUpload) = (stream.number, 0, nil)
        }
        // Before the read, which then has all that the closed store has acknowledged.
        let isDraining: Bool = context.current.drain != nil
        let isHurried: Bool = context.current.isHurried
        if isHurried { context.update { $0.isHurried = false } }
        let isCurrent = try !stream.hasEnded && read()
        let isFull = batchBytes >= context.policy.batchBytes
        let isDue =
            if batch.changes.isEmpty {
                isCurrent && !isLast && context.hasPassed(Self.heartbeatInterval, since: lastUpload)
            } else {
                isFull || isLast || isDraining || isHurried || stream.hasEnded
                    || context.current.awaitedIndex > batch.after
                    || context.hasPassed(context.policy.interval, since: lastUpload)
            }
        if isDue { try upload() }
        if batch.changes.isEmpty { context.note(.changes, failure: nil) }
        if isDraining, isCurrent, batch.changes.isEmpty { context.update { $0.drain = .done } }
        return isDue && !isCurrent
    }

    /// Adds new changes to the batch. Returns whether it has all that were acknowledged.
    private mutating func read() throws -> Bool {
        // Before the read, because changes that are acknowledged during it may be missing.
        let now = context.ports.clock()
        let room = context.policy.batchBytes - batchBytes
        guard let run = try context.ports.source.changes(of: batch.stream, after: batch.last, bytes: max(0, room))
        else {
            context.update { if $0.stream?.number == number { $0.endStream() } }
            return false
        }
        // A full batch reads too, so that a gap shows while the bucket is away.
        guard room > 0 else { return false }
        for change in run.changes {
            batch.last += 1
            batch.changes.append(StoredChange(index: batch.last, bytes: change))
            batchBytes += change.count
            // The changes of the mark's own millisecond follow it, and may not fit.
            if let mark = StoreMark(change) { batch.time = mark.time + .milliseconds(-1) }
        }
        guard run.isComplete else {
            // The next change has not fitted, or this member has lost its lease. Neither is a reason to wait.
            if !run.changes.isEmpty { batchBytes = context.policy.batchBytes }
            return false
        }
        batch.time = now
        if batch.changes.isEmpty { context.update { $0.noteIdle(at: now, of: number) } }
        return true
    }

    private mutating func upload() throws {
        let began = context.ports.clock()
        let bytes = try context.repositoryForWriting().put(batch, of: context.incarnation, writer: writer)
        context.update { $0.noteUploaded(batch, bytes: bytes, of: number) }
        (batch.after, batch.changes, batchBytes, lastUpload) = (batch.last, [], 0, began)
    }
}
