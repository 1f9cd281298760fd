import SansIO

/// The short tasks that must wait neither for a checkpoint nor delay changes: noticing a promotion, a planned switch or a second writer, and
/// storing changed keys.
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
    private var responder: SwitchResponder

    init(_ context: UploadContext) {
        self.context = context
        responder = SwitchResponder(context)
    }

    /// Returns how long to wait before the next step.
    mutating func step() -> Duration {
        // The job of the checkpoints reports a store without a key.
        guard context.ports.key() != nil, !context.current.isOver else { return .seconds(1) }
        do {
            let state = context.current
            let index = state.stream?.uploaded.index
            let isIdle = index == last?.index && state.status.failures.isEmpty
            if responder.isPaused
                || context.hasPassed(isIdle ? Self.idleInterval : Self.busyInterval, since: last?.time)
            {
                let repository: Repository = try context.repository()
                let listing: PromotionListing = try PromotionListing(repository.bucket)
                if let successor = try repository.incarnations(above: context.incarnation, in: listing).last {
                    try responder.yield(to: successor.incarnation, listing, in: repository)
                    context.update { $0.noteSuperseded() }
                    context.ports.onSuperseded(successor)
                    return .zero
                }
                last = (context.ports.clock(), index)
                try responder.respond(to: listing, in: repository)
            }
            if let stored = state.storedKeys, try stored != context.material() { try context.storeKeys() }
            try checkForRival()
            context.note(.watch, failure: nil)
            return responder.isPaused ? .milliseconds(250) : .seconds(1)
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
