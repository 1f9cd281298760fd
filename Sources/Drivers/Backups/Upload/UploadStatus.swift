import SansIO

/// What the leader knows of its offsite backup.
package struct UploadStatus: Sendable {
    /// The parts of the uploader, which fail separately.
    package enum Job: String, CaseIterable, Sendable {
        case changes = "the upload of changes"
        case checkpoint = "the upload of a checkpoint"
        case pruning = "pruning"
        case watch = "the check for a promotion or a new root key"
        case restored = "the backup of a restored store"
        case rival = "the check for a second writer"
    }

    /// Times that cannot be restored.
    package struct Gap: Equatable, Sendable {
        /// The recovery point before it, if there was one.
        package var from: Timestamp?
        /// The checkpoint after it; nil until that is uploaded.
        package var to: Timestamp?

        package init(from: Timestamp?, to: Timestamp? = nil) {
            self.from = from
            self.to = to
        }
    }

    package enum Request: String, CaseIterable, Sendable { case put, get, list, delete }

    /// A restore gives at least this state. Nil while the bucket is not known to have any.
    package var recoveryPoint: RecoveryPoint?
    /// The last time at which the store had nothing beyond the recovery point. It advances without uploads while the store is idle.
    package var currentAt: Timestamp
    package var checkpoint: CheckpointName?
    /// Of the checkpoint that is being uploaded.
    package var progress: CheckpointProgress?
    package var lastGap: Gap?
    package var failures: [Job: String] = [:]
    package var isSuperseded: Bool = false
    /// Whether the node has stopped serving, so that a standby can take over.
    package var isPausedForSwitch: Bool = false
    /// Whether the bucket has the present store key, envelopes and escrow.
    package var hasStoredKeys: Bool = false
    /// When a listing last had an archived object.
    package var archivedSeenAt: Timestamp?
    /// Whether the last pruning has ended at an object that the bucket has locked.
    package var isPruningLocked: Bool = false
    package var gaps: Int = 0
    package var checkpoints: Int = 0
    package var requests: [Request: Int] = [:]
    package var uploadedBytes: Int = 0
    /// When each call of the bucket that is in flight began.
    package var pendingCalls: [Timestamp] = []

    package init(startedAt time: Timestamp) { currentAt = time }

    /// The changes of this long would be lost with the site.
    package func lag(at now: Timestamp) -> Duration { .milliseconds(max(0, now.milliseconds - currentAt.milliseconds)) }
}
