import SansIO

/// What the threads of the uploader share. Only its methods move the recovery point.
struct UploadState: Sendable {
    /// The upload of a stream from one place on.
    struct Stream: Sendable {
        /// Distinguishes two uploads of the same stream.
        var number: Int
        /// The bucket has all changes from that place up to here.
        var uploaded: RecoveryPoint
        /// Whether the newest checkpoint in the bucket leads to `uploaded`.
        var isRestorable: Bool = false
        /// Whether no more changes are read, so that only a new checkpoint helps.
        var hasEnded: Bool = false
    }

    enum Drain: Sendable {
        case requested
        /// The bucket has all changes of the store.
        case done
    }

    var status: UploadStatus
    private(set) var stream: Stream?
    /// A checkpoint waits for the changes up to this one.
    var awaitedIndex: UInt64 = 0
    /// Whether the next step uploads the changes before the interval ends.
    var isHurried: Bool = false
    /// The size of the newest checkpoint, and that of the changes since.
    private(set) var sizes: (checkpoint: Int, changes: Int) = (0, 0)
    /// What the bucket is known to have.
    var storedKeys: KeyMaterial?
    /// Nil unless the store has closed for a planned switch.
    var drain: Drain?
    var isStopping: Bool = false
    /// When a checkpoint of another writer was last found.
    private(set) var displacedAt: Timestamp?

    init(startedAt time: Timestamp) { status = UploadStatus(startedAt: time) }

    var isOver: Bool { isStopping || status.isSuperseded }

    /// Whether uploaded changes advance the recovery point.
    var hasWholeStream: Bool { stream.map { $0.isRestorable && !$0.hasEnded } ?? false }

    /// Uploads the changes after a point, unless its stream is being uploaded already.
    mutating func follow(_ point: RecoveryPoint) {
        if let stream, stream.uploaded.stream == point.stream, !stream.hasEnded { return }
        endStream()
        stream = Stream(number: (stream?.number ?? 0) + 1, uploaded: point)
    }

    mutating func endStream() {
        guard stream?.hasEnded == false else { return }
        stream?.hasEnded = true
        noteGap()
    }

    mutating func noteGap() {
        status.gaps += 1
        if let open = status.lastGap, open.to == nil { return }
        status.lastGap = UploadStatus.Gap(from: status.recoveryPoint?.time)
    }

    mutating func noteUploaded(_ batch: ChangeBatch, bytes: Int, of number: Int) {
        guard var current = stream, current.number == number else { return }
        (current.uploaded.index, current.uploaded.time) = (batch.last, batch.time)
        stream = current
        if !batch.changes.isEmpty { sizes.changes += bytes }
        guard current.isRestorable else { return }
        report(current.uploaded)
        if current.hasEnded, status.lastGap?.to == nil { status.lastGap?.from = batch.time }
    }

    /// The store had nothing at this time that is not uploaded.
    mutating func noteIdle(at time: Timestamp, of number: Int) {
        if stream?.number == number, stream?.isRestorable == true { status.currentAt = time }
    }

    /// Takes what a listing has shown, which began when `expected` was uploaded. Returns whether the bucket has all of that. If not, the
    /// stream ends.
    mutating func adopt(_ tail: RepositoryTail?, expecting expected: RecoveryPoint?) -> Bool {
        let tail = tail.flatMap { $0.point.index >= $0.checkpoint.end ? $0 : nil }
        status.checkpoint = tail?.checkpoint
        sizes = (tail?.checkpointBytes ?? 0, tail?.changeBytes ?? 0)
        guard let tail, let expected, let current = stream, tail.point.stream == expected.stream,
            tail.point.index >= expected.index
        else {
            stream?.isRestorable = false
            // The state of another writer is no recovery point of this store.
            report(status.failures[.rival] == nil ? tail?.point : nil)
            endStream()
            return false
        }
        stream?.isRestorable = true
        if status.recoveryPoint != current.uploaded { report(current.uploaded) }
        if !current.hasEnded, status.lastGap?.to == nil { status.lastGap?.to = tail.checkpoint.time }
        return true
    }

    /// Takes the newest checkpoint of a listing. Returns whether it is another writer's, which a restore now prefers. The stream goes
    /// on, so that a new checkpoint leaves no hole in it.
    mutating func noteNewest(_ name: CheckpointName, at time: Timestamp) -> Bool {
        guard let current = stream, current.isRestorable, name.stream != current.uploaded.stream,
            let own = status.checkpoint, name.text > own.text
        else { return false }
        status.gaps += 1
        if status.lastGap == nil || status.lastGap?.to != nil { status.lastGap = UploadStatus.Gap(from: name.time) }
        stream?.isRestorable = false
        displacedAt = time
        report(nil)
        return true
    }

    /// A restore now gives the state of the successor.
    mutating func noteSuperseded() {
        status.isSuperseded = true
        (stream, status.recoveryPoint, status.failures) = (nil, nil, [:])
    }

    private mutating func report(_ point: RecoveryPoint?) {
        guard !status.isSuperseded else { return }
        status.recoveryPoint = point
        if let point { status.currentAt = point.time }
    }
}
