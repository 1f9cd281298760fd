import Consensus
import Replication

extension MetricsPage {
    /// What a member knows of its cell. The figures of other members are known on the active one only.
    package mutating func add(_ status: CellStatus) {
        single("busbar_cell_active", status.isActive ? 1 : 0)
        single("busbar_cell_has_active", status.active == nil ? 0 : 1)
        if case .active(let term) = status.role { single("busbar_cell_term", term) }
        single("busbar_cell_takeovers_total", status.takeovers)
        single("busbar_cell_active_changes_total", status.changesOfActive)
        single("busbar_cell_members", status.members.count)
        single("busbar_cell_preferred_leader", status.members.count { $0.isPreferred && $0.member.name == status.node })
        single("busbar_cell_commit_index", status.commitIndex)
        single("busbar_cell_applied_index", status.appliedIndex)
        let entries = Self.count(from: status.firstIndex, to: status.commitIndex)
        single("busbar_cell_log_entries", entries)
        family("busbar_cell_unfit")
        for cause in UnfitCause.allCases {
            sample(
                "busbar_cell_unfit",
                [("cause", cause.rawValue)],
                status.problems.contains { $0.cause == cause } ? 1 : 0
            )
        }
        guard let spareMembers = status.spareMembers else { return }
        single("busbar_cell_spare_members", spareMembers)
        let others = status.members.filter { !$0.isActive }
        family("busbar_cell_member_up")
        for other in others {
            let isUp = status.trouble(of: other) == nil
            sample("busbar_cell_member_up", [("member", other.member.name)], isUp ? 1 : 0)
        }
        family("busbar_cell_member_missing_entries")
        for other in others {
            // A member that was never heard of may have nothing.
            let missing = status.missingEntries(of: other) ?? status.commitIndex
            sample("busbar_cell_member_missing_entries", [("member", other.member.name)], missing)
        }
        add(status.checkpoints)
    }

    private mutating func add(_ counters: CheckpointCounters) {
        family("busbar_cell_checkpoints_total")
        sample("busbar_cell_checkpoints_total", [("outcome", "made")], counters.made)
        sample("busbar_cell_checkpoints_total", [("outcome", "failed")], counters.failed)
        single("busbar_cell_checkpoint_bytes_total", counters.sentBytes)
    }

    private static func count(from first: UInt64, to last: UInt64) -> UInt64 { last >= first ? last - first + 1 : 0 }
}
