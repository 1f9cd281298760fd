import AdminAPI
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication

/// What a reload of a member would submit, for the leader to plan. It changes nothing.
struct ReloadPreview: Codable, Sendable {
    static let path: String = "/cell/v1/reload-preview"

    var edits: [StateEdit]
    var overwrites: Bool
    /// The settings that need a confirmation, because the file is an earlier version. Nil for an overwrite.
    var earlier: [String]?
}

/// Plans changes of the shared settings, and holds back those that are harmful and not confirmed.
extension MemberState {
    /// The result of a submission without its unconfirmed edits.
    struct GuardedMerge {
        let merge: StateMerge
        let verdict: StateVerdict
    }

    func preview(overwrites: Bool) throws -> ReloadPreview {
        guard let state else { throw AdminRefusal("this member has not heard from a leader yet", status: 503) }
        try refresh()
        let edits: [StateEdit] = overwrites ? files.overwriting(state) : files.edits
        return ReloadPreview(
            edits: edits.filter { EntryKind.isConfigured($0.key) },
            overwrites: overwrites,
            earlier: overwrites ? nil : earlierEdits.compactMap(\.entry)
        )
    }

    /// On the leader. Any reload submits the edits of the leader's files first.
    func plan(_ preview: ReloadPreview) throws -> ChangePlan {
        guard let leader, let former = state else { throw Self.unavailable }
        let edited: CellState = applying(try self.preview(overwrites: false).edits, to: former)
        var plan: ChangePlan = ChangePlan(try leader.node.harms(from: former, to: edited), from: .edit)
        let harms: [SettingsChange.Harm] = try leader.node.harms(from: edited, to: applying(preview.edits, to: edited))
        plan.merge(ChangePlan(harms, from: preview.overwrites ? .command : .edit))
        plan.noteEarlierFile(changing: preview.earlier ?? [])
        return plan
    }

    /// On the leader.
    func plan(_ command: SettingsCommand) throws -> ChangePlan {
        guard let leader, let former = state else { throw Self.unavailable }
        let draft: SettingsDraft = try files.editor.draft(command, on: former, by: "", at: .system)
        return ChangePlan(try leader.node.harms(from: former, to: draft.state), from: .command)
    }

    private func applying(_ edits: [StateEdit], to state: CellState) -> CellState {
        var next: CellState = state
        next.apply(state.admitted(edits))
        return next
    }

    /// Edits that are held back stay in the member's files, so a later reload can confirm them. An overwrite is held back as a whole.
    func guardedMerge(
        _ submission: StateSubmission,
        from member: String?,
        into former: CellState,
        by leader: StateLeader
    )
        throws -> GuardedMerge
    {
        let trial: StateMerge = merge(submission, from: member, into: former)
        let inputs: [FileInput] = (submission.inputs ?? []).filter { $0.intent > .note }
        let keys: [String] = (submission.edits.map(\.key) + inputs.flatMap(\.changes.keys)).filter(
            EntryKind.isConfigured
        )
        guard !keys.isEmpty, submission.isConfirmed != true else {
            return GuardedMerge(merge: trial, verdict: trial.verdict)
        }
        let origin: SettingsChange.Origin = submission.dropsUnusedLists ? .command : .edit
        let harms: [SettingsChange.Harm] = try leader.node.harms(from: former, to: trial.state)
            .filter { $0.needsConsent(from: origin) }
        guard !harms.isEmpty else { return GuardedMerge(merge: trial, verdict: trial.verdict) }
        var refusals: [String: String] = [:]
        for key in keys {
            let own: SettingsChange.Harm? = harms.first { $0.setting == SettingKey.name(of: key) }
            refusals[key] = origin == .command ? "the overwrite is not confirmed" : own?.refusal
        }
        var admitted: StateSubmission = submission
        admitted.edits.removeAll { refusals[$0.key] != nil }
        admitted.inputs = submission.inputs?.map { input in
            var input: FileInput = input
            input.changes = input.changes.filter { refusals[$0.key] == nil }
            return input
        }
        admitted.dropsUnusedLists = false
        let merge: StateMerge = merge(admitted, from: member, into: former)
        var verdict: StateVerdict = merge.verdict
        verdict.invalid.merge(refusals) { $1 }
        if origin == .command { verdict.unconfirmed = ChangePlan(harms, from: origin).unconfirmed.text }
        return GuardedMerge(merge: merge, verdict: verdict)
    }
}
