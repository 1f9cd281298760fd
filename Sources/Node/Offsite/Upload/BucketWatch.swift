import RootKeys
import SansIO

/// The short tasks that must wait neither for a checkpoint nor delay changes: noticing a promotion or a second writer, and storing a rotated key.
struct BucketWatch: Sendable {
    /// While the store changes, clients are being acknowledged, and each second of that after a promotion counts.
    private static let busyInterval: Duration = .seconds(10)
    private static let idleInterval: Duration = .seconds(60)
    private static let rivalInterval: Duration = .seconds(60)
    /// Two writers displace each other in turn, and the failure must last from one turn to the next.
    private static let rivalMemory: Duration = .seconds(300)

    private let context: UploadContext
    private var last: (time: Timestamp, index: UInt64?)?
    private var lastRivalCheck: Timestamp?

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
            try checkForRival()
            context.note(.watch, failure: nil)
            return .seconds(1)
        } catch {
            context.note(.watch, failure: error)
            return .seconds(5)
        }
    }

    private mutating func checkForRival() throws {
        let state = context.current
        guard state.stream?.isRestorable == true, context.hasPassed(Self.rivalInterval, since: lastRivalCheck) else {
            return
        }
        let newer = try context.repository().checkpoints(of: context.incarnation, after: state.status.checkpoint)
        lastRivalCheck = context.ports.clock()
        context.noteNewest(newer.last)
        if context.hasPassed(Self.rivalMemory, since: context.current.displacedAt) {
            context.note(.rival, failure: nil)
        }
    }
}
