/// A thread that compresses and expands the events of archives, in the order of the requests.
///
/// Sendable: guarded by its monitor.
final class PackingThread: Sendable {
    private struct Shared {
        var work: [@Sendable () -> Void] = []
        var isEnding = false
    }

    private let shared = Monitor(Shared())

    func add(_ work: @escaping @Sendable () -> Void) {
        shared.withLock { state in
            state.work.append(work)
            shared.signal()
        }
    }

    /// Ends the thread. What waits is not done.
    func end() {
        shared.withLock { state in
            state.isEnding = true
            shared.signal()
        }
    }

    func run() {
        WorkerThread.lowerPriority()
        while let work = take() {
            for work in work { work() }
        }
    }

    private func take() -> [@Sendable () -> Void]? {
        shared.lock()
        defer { shared.unlock() }
        let state = shared.guarded
        while state.pointee.work.isEmpty, !state.pointee.isEnding { shared.wait(until: nil) }
        guard !state.pointee.isEnding else { return nil }
        defer { state.pointee.work = [] }
        return state.pointee.work
    }
}
