import Foundation
import Synchronization

/// Runs each job of an uploader on a thread of its own.
package final class UploadThreads: Sendable {
    package let uploader: Uploader
    /// Left by ``stop(within:completion:)``, which wakes all threads.
    private let running: DispatchGroup = DispatchGroup()
    private let shipping: DispatchGroup = DispatchGroup()
    private let isRunning: Atomic<Bool> = Atomic(false)

    package init(_ uploader: Uploader) { self.uploader = uploader }

    package var status: UploadStatus { uploader.status }
    package var hasStoredKeys: Bool { uploader.hasStoredKeys }

    package func start() {
        running.enter()
        shipping.enter()
        let wasRunning: Bool = isRunning.exchange(true, ordering: .sequentiallyConsistent)
        precondition(!wasRunning, "an uploader starts once")
        Thread.detach(named: "busbar-offsite") { [self] in
            run(uploader.stepChanges)
            uploader.finishChanges()
            shipping.leave()
        }
        Thread.detach(named: "busbar-offcheck") { [self] in run(uploader.stepCheckpoints) }
        Thread.detach(named: "busbar-offwatch") { [self] in run(uploader.stepWatch) }
    }

    /// Ends what ``start()`` has begun, after the store has closed. Its last changes get `limit` to reach the bucket.
    package func stop(within limit: Duration, completion: @escaping @Sendable () -> Void) {
        uploader.stop()
        if isRunning.exchange(false, ordering: .sequentiallyConsistent) { running.leave() }
        Thread.detach(named: "busbar-offstop") { [self] in
            _ = shipping.wait(timeout: .now() + limit / .seconds(1))
            completion()
            uploader.closeBucket()
        }
    }

    private func run(_ step: () -> Duration) {
        while !uploader.isOver {
            let pause: Duration = step()
            _ = running.wait(timeout: .now() + pause / .seconds(1))
        }
    }
}

extension Thread {
    static func detach(named name: String, _ body: @escaping @Sendable () -> Void) {
        let thread: Thread = Thread(block: body)
        thread.name = name
        thread.start()
    }
}
