import AdminAPI
import Consensus
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import StorePorts

/// The leader's part in the commands about settings.
extension MemberState {
    static let unavailable: AdminRefusal = AdminRefusal(
        "the leader cannot store changes at the moment",
        status: 503
    )

    func settingsSnapshot() throws -> SettingsSnapshot {
        guard let leader, let state = uncommitted ?? state else { throw Self.unavailable }
        return SettingsSnapshot(state: state, editor: files.editor, pending: leader.needsRestart)
    }

    /// Returns once a quorum has the change, and the node uses what it can change while it runs.
    func run(_ command: SettingsCommand, by author: String, isConfirmed: Bool) throws -> SettingsOutcome {
        guard uncommitted == nil, let leader, let former = state else { throw Self.unavailable }
        let draft: SettingsDraft = try files.editor.draft(command, on: former, by: author, at: .system)
        let plan: ChangePlan = ChangePlan(try leader.node.harms(from: former, to: draft.state), from: .command)
        guard isConfirmed || !plan.isHarmful else { throw plan.unconfirmed }
        if draft.state.revision != former.revision {
            try leader.commit(draft.state, after: former)
            state = draft.state
            version?.revision = draft.state.revision
            try refresh()
            let report: ReloadReport = ReloadReport(
                time: .system,
                applied: StateChanges.lines(from: former, to: draft.state).map { "\($0) (by \(author))" }
            )
            ReloadLog.writeChanges(report, to: log)
        }
        return SettingsOutcome(draft, after: former, pending: leader.needsRestart)
    }
}
