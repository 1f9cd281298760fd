import AdminAPI
import Logging
import NodeSettings
import NodeSupport
import Replication
import SansIO

/// The leader's part in the routes about tenants.
extension MemberState {
    /// What the tenants are read from, beside the thread of the state.
    struct TenantSource: Sendable {
        let files: StateFiles
        let state: CellState

        func book() throws -> TenantBook { try files.tenants(in: state) }
    }

    func tenantSource() throws -> TenantSource {
        guard leader != nil, let state = uncommitted ?? state else {
            throw StateFailure.unavailable("the leader is taking over")
        }
        return TenantSource(files: files, state: state)
    }

    /// Returns once a quorum has the change, and the node uses it.
    func change<Value>(by author: String, _ body: (inout TenantBook) throws -> Value) throws -> Value {
        guard uncommitted == nil, let leader, let former = state else {
            throw StateFailure.unavailable("the leader cannot store changes at the moment")
        }
        files.readKeys()
        let draft: TenantDraft<Value> = try files.draft(on: former, by: author, at: .system, body)
        if draft.state.revision != former.revision {
            try leader.commit(draft.state, after: former)
            state = draft.state
            version?.revision = draft.state.revision
            let lines: [String] = StateChanges.lines(from: former, to: draft.state)
            ReloadLog.writeChanges(ReloadReport(time: .system, applied: lines), to: log)
        }
        // Also for a repetition, whose first attempt may have failed here.
        try refresh()
        return draft.outcome
    }
}
