/// A part of the process that runs from its start to its shutdown.
package protocol Service: Sendable {
    /// Returns only after the shutdown is requested or the task is cancelled.
    func run(until shutdown: Shutdown) async throws
}

/// Runs services concurrently, and shuts them down one at a time, the last one first.
enum ServiceGroup {
    /// A service returned although nobody asked it to.
    struct EarlyExit: Error, CustomStringConvertible {
        /// Only the type, because the values of a service may be secrets.
        let service: String

        var description: String { "\(service) stopped unexpectedly" }
    }

    /// Starts the shutdown when `trigger` returns. If a service throws or returns early, the others are cancelled.
    static func run(_ services: [any Service], until trigger: @escaping @Sendable () async -> Void) async throws {
        let shutdowns: [Shutdown] = services.map { _ in Shutdown() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for (service, shutdown) in zip(services, shutdowns) {
                group.addTask {
                    try await service.run(until: shutdown)
                    if shutdown.isRequested || Task.isCancelled { return }
                    throw EarlyExit(service: "\(type(of: service))")
                }
            }
            group.addTask { await trigger() }
            // Only the trigger, and then only the service that was just asked, can finish without an error.
            try await group.next()
            for shutdown in shutdowns.reversed() {
                shutdown.request()
                try await group.next()
            }
        }
    }
}
