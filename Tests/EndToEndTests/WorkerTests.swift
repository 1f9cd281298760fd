import Foundation
import TestSupport
import Testing

extension DurabilityTests {
    /// Pools of workers that process the messages of queues.
    @Suite struct WorkerTests {
        @Test func everyMessageIsProcessedAlthoughWorkersAreKilled() async throws {
            try await run([])
        }

        @Test(.long, .enabled(if: Tools.celeryPython != nil, "no Python with Celery"))
        func everyTaskIsProcessedAlthoughCeleryWorkersAreKilled() async throws {
            try await run([try #require(Tools.celeryPython).path])
        }

        /// `BUSBAR_WORKER_SECONDS=600` kills workers for ten minutes in each part.
        private func run(_ arguments: [String]) async throws {
            let seconds = TimeInterval(TestScale.variable("BUSBAR_WORKER_SECONDS") ?? 6)
            expectSuccess(
                try await withNode { node in try node.run("workers.py", arguments, within: 180 + 10 * seconds) }
            )
        }
    }
}
