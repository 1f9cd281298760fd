import Foundation

/// Lets the drivers of a recovery, which block, call asynchronous code. They get a thread outside of the cooperative pool for that.
enum RecoveryThread {
    /// `@unchecked Sendable`: one thread waits while the other uses it.
    private final class Handover<Value>: @unchecked Sendable {
        var value: Value

        init(_ value: Value) { self.value = value }
    }

    private static let stackBytes: Int = 8 << 20

    static func run(_ work: @escaping () throws -> Void) async throws {
        let job: Handover<() throws -> Void> = Handover(work)
        try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
            let thread: Thread = Thread { continuation.resume(with: Result(catching: job.value)) }
            thread.stackSize = stackBytes
            thread.start()
        }
    }

    /// Call it only on the thread of ``run(_:)``.
    static func wait<Value>(for work: @escaping () async throws -> Value) throws -> Value {
        let job: Handover<() async throws -> Value> = Handover(work)
        let outcome: Handover<Result<Value, any Error>?> = Handover(nil)
        let done: DispatchSemaphore = DispatchSemaphore(value: 0)
        Task.detached {
            do { outcome.value = .success(try await job.value()) } catch { outcome.value = .failure(error) }
            done.signal()
        }
        done.wait()
        guard let result: Result<Value, any Error> = outcome.value else { preconditionFailure("the task has ended") }
        return try result.get()
    }
}
