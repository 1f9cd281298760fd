import AdminAPI
import Consensus
import Logging
import NodeRuntime
import NodeSettings
import Replication
import SansIO
import StorePorts

extension MemberState {
    /// Takes the state from the member's own store, which has everything that is committed. Returns the configuration to lead with.
    func prepareTakeover(rows: [ConfigurationEntry], term: UInt64) throws -> NodeConfiguration {
        let stored = try CellState(rows: rows, known: state)
        (state, version) = (stored, StateVersion(term: term, revision: stored.revision))
        ReloadLog.writeChanges(try reload(for: .start).report, to: log)
        let next = merge(try nextRequest().submission, into: stored).state
        uncommitted = next.revision == stored.revision ? nil : next
        let resolved = try resolve(next)
        reportFitness(resolved)
        return resolved.node
    }

    /// Begins to accept submissions, because the node has opened the store.
    func lead(_ node: RunningNode, term: UInt64) {
        leader = StateLeader(node, term: term, state: uncommitted ?? state ?? CellState())
    }

    /// Submits the leader's own files. If the store is full, they apply all the same, so that access can always be revoked.
    func submitOwnFiles() throws -> StateResponse {
        let request = try nextRequest()
        let response = try respond(to: request, from: nil)
        try receive(response, to: request)
        return response
    }

    /// Merges and commits the submission of a standby, or the leader's own if `member` is nil.
    func respond(to request: StateRequest, from member: String?) throws -> StateResponse {
        guard let leader, let former = state, member == nil || uncommitted == nil else {
            throw StateFailure.unavailable("the leader cannot store changes at the moment")
        }
        if let member { leader.note(request, from: member) }
        let guarded: GuardedMerge = try guardedMerge(request.submission, from: member, into: former, by: leader)
        let merge: StateMerge = guarded.merge
        if merge.state.revision != former.revision {
            do {
                try leader.commit(merge.state, after: former)
            } catch {
                if member == nil, uncommitted.map({ StateChanges.lines(from: $0, to: merge.state) }) != [] {
                    uncommitted = merge.state
                    try refresh()
                }
                throw error
            }
            leader.needsHandOver = leader.needsHandOver || merge.needsHandOver
        }
        if merge.state.revision != former.revision || uncommitted != nil {
            (state, uncommitted) = (merge.state, nil)
            version?.revision = merge.state.revision
            try refresh()
        }
        if let member, !merge.verdict.applied.isEmpty {
            let report = ReloadReport(time: .system, applied: merge.verdict.applied.map { "\($0) (from \(member))" })
            leader.audit(report)
            ReloadLog.writeChanges(report, to: log)
        }
        let known = member == nil ? version : request.version
        return leader.response(to: known, guarded.verdict, state: merge.state, members: memberNames)
    }

    /// Changes the cell's gossip key ring. Returns the new ring once a quorum has it.
    func changeRing(_ change: (inout GossipKeyRing) throws -> Void) throws -> GossipKeyRing {
        guard uncommitted == nil, let leader, let former = state, let text = former.entries[EntryKind.ringKey] else {
            throw StateFailure.unavailable("the leader cannot store changes at the moment")
        }
        var (ring, next) = (try GossipKeyRing(text), former)
        try change(&ring)
        next.apply([StateEdit(key: EntryKind.ringKey, value: ring.text)])
        guard next.revision != former.revision else { return ring }
        try leader.commit(next, after: former)
        state = next
        version?.revision = next.revision
        try refresh()
        return ring
    }

    private var memberNames: [String] { board.status.members.map(\.member.name) }

    func merge(_ submission: StateSubmission, from member: String? = nil, into state: CellState) -> StateMerge {
        let submissions = [standing] + (leader?.requests(of: memberNames).map(\.submission) ?? [])
        var context = StateMerge.Context(
            members: memberIDs,
            submissions: submissions,
            files: files,
            submitter: member ?? files.configuration.node,
            time: .system,
            covers: local.coverage
        )
        if let node = leader?.node { context.hasData = node.dataCheck() }
        return StateMerge(submission, into: state, context)
    }
}
