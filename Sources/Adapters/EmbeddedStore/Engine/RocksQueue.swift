/// Operations that wait for the RocksDB thread.
///
/// Sendable: guarded by its monitor. The shard adds operations; the thread takes all of them at once. Operations that are
/// not urgent wait a moment for others, so that a steady trickle causes few wake-ups and few batches.
final class RocksQueue: Sendable {
    private struct Shared {
        var operations: [RocksOperation] = []
        var isUrgent = false
        var isAbandoned = false
        var isWoken = false
        /// True while the thread lets operations gather.
        var isGathering = false
    }

    private let shared = Monitor(Shared())

    /// How long operations may gather, and how many.
    private static let gatherNanoseconds: UInt64 = 500_000
    private static let gatherCount = 256

    func add(_ operation: RocksOperation, isUrgent: Bool) {
        shared.withLock { state in
            state.operations.append(operation)
            if isUrgent { state.isUrgent = true }
        }
    }

    /// Wakes the thread for the operations added so far, unless it is gathering more. Called on the shard once a turn.
    func kick() {
        let isDue = shared.withLock { state in
            !state.isGathering || state.isUrgent || state.operations.count >= Self.gatherCount
        }
        if isDue { shared.signal() }
    }

    /// Lets ``take(until:)`` return once, also without operations.
    func wake() {
        shared.withLock { state in
            state.isWoken = true
            shared.signal()
        }
    }

    /// Ends the thread at once, as a crash would.
    func abandon() {
        shared.withLock { state in
            state.isAbandoned = true
            shared.signal()
        }
    }

    /// Waits for operations until `deadline`.
    ///
    /// - Returns: the waiting operations, maybe none, or nil when the thread must end.
    func take(until deadline: UInt64?) -> [RocksOperation]? {
        shared.lock()
        defer { shared.unlock() }
        let state = shared.guarded
        defer { state.pointee.isWoken = false }
        while state.pointee.operations.isEmpty, !state.pointee.isAbandoned {
            if state.pointee.isWoken { return [] }
            if let deadline, monotonicNanoseconds() >= deadline { return [] }
            shared.wait(until: deadline)
        }
        gather()
        if state.pointee.isAbandoned { return nil }
        var taken: [RocksOperation] = []
        swap(&taken, &state.pointee.operations)
        state.pointee.isUrgent = false
        return taken
    }

    private func gather() {
        let state = shared.guarded
        guard !state.pointee.isUrgent else { return }
        let end = monotonicNanoseconds() + Self.gatherNanoseconds
        state.pointee.isGathering = true
        while !state.pointee.isUrgent, !state.pointee.isAbandoned,
            state.pointee.operations.count < Self.gatherCount, monotonicNanoseconds() < end
        {
            shared.wait(until: end)
        }
        state.pointee.isGathering = false
    }
}
