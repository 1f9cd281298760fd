import Synchronization

/// Asks a ``Service`` to finish its work and return. Unlike cancellation, it leaves the work in flight alone.
package final class Shutdown: Sendable {
    package typealias Handler = @Sendable () -> Void

    /// Nil once the shutdown is requested.
    private let handlers: Mutex<[Handler]?> = Mutex([])

    package var isRequested: Bool { handlers.withLock { $0 == nil } }

    func request() {
        let waiting: [Handler] = handlers.withLock { $0.take() } ?? []
        for handler in waiting { handler() }
    }

    /// Calls `handler` once: when the shutdown is requested, or now if it already was.
    package func onRequest(_ handler: @escaping Handler) {
        let isKept: Bool = handlers.withLock { waiting in
            waiting?.append(handler)
            return waiting != nil
        }
        if !isKept { handler() }
    }

    /// Returns when the shutdown is requested or the task is cancelled.
    package func wait() async {
        let untilRequest: AsyncStream<Void> = AsyncStream { continuation in onRequest { continuation.finish() } }
        for await _ in untilRequest {}
    }

    /// Runs `work`, and cancels it when the shutdown is requested.
    package func cancelling(_ work: @escaping @Sendable () async -> Void) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await work() }
            group.addTask { await self.wait() }
            await group.next()
            group.cancelAll()
        }
    }
}
