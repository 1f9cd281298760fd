/// How far a member has come with a ``PurgeRequest``. The janitor, the cell's driver and the shard share it. Requests are named by
/// their numbers, and zero is none.
package final class PurgeProgress: Sendable {
    struct Shared {
        var requested: UInt64 = 0
        var trimmed: UInt64 = 0
        var completed: UInt64 = 0
        var failure: String?
        var others: (request: UInt64, waiting: [String]) = (0, [])
    }

    let shared: Monitor<Shared> = Monitor(Shared())

    /// The request that this member's store contains.
    package var requested: UInt64 { shared.withLock { $0.requested } }
    /// The last request that this member has carried out.
    package var completed: UInt64 { shared.withLock { $0.completed } }

    package func noteTrimmedLog(for request: UInt64) { shared.withLock { $0.trimmed = request } }

    package func note(waitingFor members: [String], for request: UInt64) {
        shared.withLock { $0.others = (request, members) }
    }

    func obstacle(to request: UInt64, isInCell: Bool) -> String? {
        shared.withLock { state in
            if let failure = state.failure { return failure }
            if state.others.request == request, !state.others.waiting.isEmpty {
                return "old files remain on \(state.others.waiting.joined(separator: ", "))"
            }
            let isDone = state.completed == request && (!isInCell || state.others.request == request)
            return isDone ? nil : "old files are being replaced"
        }
    }
}
