import Foundation
import Testing

extension DurabilityTests {
    /// Pools of workers that process the messages of queues.
    @Suite struct WorkerTests {
        /// `BUSBAR_WORKER_SECONDS=600` kills workers for ten minutes in each part.
        @Test func everyMessageIsProcessedAlthoughWorkersAreKilled() async throws {
            let seconds =
                ProcessInfo.processInfo.environment["BUSBAR_WORKER_SECONDS"].flatMap { TimeInterval($0) } ?? 6
            let celery = Tools.celeryPython.map { [$0.path] } ?? []
            let result = try await withNode { node in
                try node.run("workers.py", celery, within: 180 + 10 * seconds)
            }
            expectSuccess(result)
        }
    }
}
