import Synchronization
import Testing

@testable import NodeRuntime

@Suite struct ServiceGroupTests {
    private struct Scripted: Service {
        let body: @Sendable (Shutdown) async throws -> Void

        func run(until shutdown: Shutdown) async throws { try await body(shutdown) }
    }

    private struct Failure: Error {}

    private final class Journal: Sendable {
        private let entries = Mutex<[String]>([])
        var lines: [String] { entries.withLock { $0 } }

        func add(_ line: String) { entries.withLock { $0.append(line) } }
    }

    private let journal = Journal()

    private func waiting(_ name: String) -> Scripted {
        Scripted { shutdown in
            await shutdown.wait()
            journal.add("\(name) \(Task.isCancelled ? "cancelled" : "asked")")
            for _ in 0..<100 { await Task.yield() }
            journal.add("\(name) done")
        }
    }

    @Test func servicesStopOneAtATimeInReverseOrder() async throws {
        try await ServiceGroup.run([waiting("a"), waiting("b"), waiting("c")]) {}
        #expect(journal.lines == ["c asked", "c done", "b asked", "b done", "a asked", "a done"])
    }

    @Test func aFailureCancelsTheOthersAndWaitsForThem() async {
        let failing = Scripted { _ in throw Failure() }
        await #expect(throws: Failure.self) {
            try await ServiceGroup.run([waiting("a"), failing]) { await Shutdown().wait() }
        }
        #expect(journal.lines == ["a cancelled", "a done"])
    }

    @Test func aServiceThatReturnsEarlyIsAFailure() async {
        let error = await #expect(throws: ServiceGroup.EarlyExit.self) {
            try await ServiceGroup.run([waiting("a"), Scripted { _ in }]) { await Shutdown().wait() }
        }
        #expect(error?.description == "Scripted stopped unexpectedly")
    }

    @Test func eachHandlerRunsOnceEvenIfItComesLate() {
        let shutdown = Shutdown()
        shutdown.onRequest { journal.add("early") }
        #expect(journal.lines.isEmpty)
        shutdown.request()
        shutdown.onRequest { journal.add("late") }
        shutdown.request()
        #expect(journal.lines == ["early", "late"])
    }

    @Test func cancellingEndsTheWorkButNotItsCaller() async {
        let shutdown = Shutdown()
        await shutdown.cancelling {
            shutdown.request()
            await Shutdown().wait()
            journal.add("work cancelled: \(Task.isCancelled)")
        }
        #expect(journal.lines == ["work cancelled: true"])
        #expect(!Task.isCancelled)
    }
}
