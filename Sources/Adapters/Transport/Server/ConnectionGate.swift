import Synchronization

/// Counts the connections of all loops against one limit.
final class ConnectionGate: Sendable {
    private let open: Atomic<Int> = Atomic(0)
    /// Includes the sockets that a loop has yet to admit or to close.
    private let sockets: Atomic<Int> = Atomic(0)
    private let limit: Int

    init(limit: Int) { self.limit = limit }

    /// The accept queue is not fair, so it must empty in few rounds.
    var acceptsPerRound: Int { min(256, max(4, limit / 32)) }

    /// Whether accepted sockets exceed the limit by more than a round, because the loops are behind.
    var hasSurplus: Bool { sockets.load(ordering: .relaxed) > limit + acceptsPerRound }

    func addSocket() { sockets.wrappingAdd(1, ordering: .relaxed) }

    func removeSocket() { sockets.wrappingSubtract(1, ordering: .relaxed) }

    func enter() -> Bool {
        if open.wrappingAdd(1, ordering: .relaxed).newValue <= limit { return true }
        open.wrappingSubtract(1, ordering: .relaxed)
        return false
    }

    /// Enters in place of a connection that is about to close.
    func enterInPlaceOfAnother() { open.wrappingAdd(1, ordering: .relaxed) }

    func leave() { open.wrappingSubtract(1, ordering: .relaxed) }
}
