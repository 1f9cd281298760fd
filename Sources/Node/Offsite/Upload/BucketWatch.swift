import RootKeys
import SansIO

/// The short tasks that must wait neither for a checkpoint nor delay changes: noticing a promotion, and storing a rotated key.
struct BucketWatch: Sendable {
    /// While the store changes, clients are being acknowledged, and each second of that after a promotion counts.
    private static let busyInterval: Duration = .seconds(10)
    private static let idleInterval: Duration = .seconds(60)

    private let context: UploadContext
    private var last: (time: Timestamp, index: UInt64?)?

    init(_ context: UploadContext) { self.context = context }

    /// Returns how long to wait before the next step.
    mutating func step() -> Duration {
        // The job of the checkpoints reports a store without a key.
        guard let key = context.ports.key() else { return .seconds(1) }
        do {
            let state = context.current
            let index = state.stream?.uploaded.index
            let isIdle = index == last?.index && state.status.failures.isEmpty
            if context.hasPassed(isIdle ? Self.idleInterval : Self.busyInterval, since: last?.time) {
                if let successor = try context.repository().incarnations(above: context.incarnation).last {
                    context.update { $0.noteSuperseded() }
                    context.ports.onSuperseded(successor)
                    return .zero
                }
                last = (context.ports.clock(), index)
            }
            if let stored = state.storedKey, stored != key.wrapped { try context.storeKey() }
            context.note(.watch, failure: nil)
            return .seconds(1)
        } catch {
            context.note(.watch, failure: error)
            return .seconds(5)
        }
    }
}
