import Synchronization

/// Keeps the backup of a serving store in a bucket. The store never waits for it.
///
/// It has three jobs, whose steps block and return how long to wait before the next one. In production each has a thread, so none
/// delays another. A step that comes late does all that is due.
package final class Uploader: Sendable {
    private let context: UploadContext
    private let shipper: Mutex<ChangeShipper>
    private let keeper: Mutex<CheckpointKeeper>
    private let watch: Mutex<BucketWatch>

    /// `writer` is a random number, which keeps the names of this process's objects apart from those of others.
    package init(_ incarnation: Incarnation, policy: UploadPolicy, ports: UploadPorts, writer: UInt64, log: TrustLog) {
        context = UploadContext(incarnation, policy, ports, log: log)
        shipper = Mutex(ChangeShipper(context, writer: writer))
        keeper = Mutex(CheckpointKeeper(context))
        watch = Mutex(BucketWatch(context))
    }

    package var status: UploadStatus {
        var status: UploadStatus = context.current.status
        status.hasStoredKeys = hasStoredKeys
        return status
    }

    /// Whether the bucket has the present store key, envelopes and escrow.
    package var hasStoredKeys: Bool { context.hasStoredKeys }

    /// Whether it is stopped or superseded, and needs no more steps.
    package var isOver: Bool { context.current.isOver }

    @discardableResult package func stepChanges() -> Duration { shipper.withLock { $0.step() } }
    @discardableResult package func stepCheckpoints() -> Duration { keeper.withLock { $0.step() } }
    @discardableResult package func stepWatch() -> Duration { watch.withLock { $0.step() } }

    /// Has the present changes uploaded without waiting for the interval.
    package func hurry() { context.update { $0.isHurried = true } }

    /// Cancels long work.
    package func stop() { context.update { $0.isStopping = true } }

    /// Uploads the last changes of a store that has closed, until a call fails.
    package func finishChanges() { shipper.withLock { $0.finish() } }

    /// Ends the calls that wait for the bucket.
    package func closeBucket() { context.closeBucket() }
}
