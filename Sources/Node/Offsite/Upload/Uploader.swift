import Foundation
import Logging
import Synchronization
import TLS

/// Keeps the backup of a serving store in a bucket. The store never waits for it.
///
/// Changes, checkpoints and the watch for a promotion each have a thread, so none delays another. Tests call their steps instead.
package final class Uploader: Sendable {
    private let context: UploadContext
    private let shipper: Mutex<ChangeShipper>
    private let keeper: Mutex<CheckpointKeeper>
    private let watch: Mutex<BucketWatch>
    /// Left by ``stop(within:completion:)``, which wakes all threads.
    private let running: DispatchGroup = DispatchGroup()
    private let shipping: DispatchGroup = DispatchGroup()

    /// `writer` is a random number, which keeps the names of this process's objects apart from those of others.
    package init(_ incarnation: Incarnation, policy: UploadPolicy, ports: UploadPorts, writer: UInt64, log: Logger) {
        context = UploadContext(incarnation, policy, ports, log: log)
        shipper = Mutex(ChangeShipper(context, writer: writer))
        keeper = Mutex(CheckpointKeeper(context))
        watch = Mutex(BucketWatch(context))
    }

    package var status: UploadStatus { context.current.status }

    @discardableResult func stepChanges() -> Duration { shipper.withLock { $0.step() } }
    @discardableResult func stepCheckpoints() -> Duration { keeper.withLock { $0.step() } }
    @discardableResult func stepWatch() -> Duration { watch.withLock { $0.step() } }

    package func start() {
        running.enter()
        shipping.enter()
        spawn("busbar-offsite") { [self] in
            run(stepChanges)
            shipper.withLock { $0.finish() }
            shipping.leave()
        }
        spawn("busbar-offcheck") { [self] in run(stepCheckpoints) }
        spawn("busbar-offwatch") { [self] in run(stepWatch) }
    }

    /// Ends what ``start()`` has begun, after the store has closed. Its last changes get `limit` to reach the bucket.
    package func stop(within limit: Duration, completion: @escaping @Sendable () -> Void) {
        let wasStopping = context.update { state in
            defer { state.isStopping = true }
            return state.isStopping
        }
        if !wasStopping { running.leave() }
        spawn("busbar-offstop") { [self] in
            _ = shipping.wait(timeout: .now() + limit / .seconds(1))
            completion()
            context.closeBucket()
        }
    }

    private func run(_ step: () -> Duration) {
        while !context.current.isOver {
            let pause = step()
            _ = running.wait(timeout: .now() + pause / .seconds(1))
        }
    }

    private func spawn(_ name: String, _ body: @escaping @Sendable () -> Void) {
        let thread = Thread(block: body)
        thread.name = name
        thread.start()
    }
}
