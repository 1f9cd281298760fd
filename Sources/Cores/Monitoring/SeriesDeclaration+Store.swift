import Metrics

/// The store, the cell and the process.
extension SeriesDeclaration {
    static let storeSeries: [SeriesDeclaration] = [
        .init("busbar_draining", .gauge, "1 while the node is draining."),
        .init("busbar_cell_active", .gauge, "1 while this member is the leader."),
        .init("busbar_cell_has_active", .gauge, "1 while a leader is known."),
        .init("busbar_cell_term", .gauge, "The current Raft term."),
        .init("busbar_cell_takeovers_total", .counter, "Times this member became the leader."),
        .init("busbar_cell_active_changes_total", .counter, "Times another member became the leader."),
        .init("busbar_cell_members", .gauge, "Members of the cell."),
        .init("busbar_cell_commit_index", .gauge, "The last log entry stored by a quorum."),
        .init("busbar_cell_applied_index", .gauge, "The last log entry applied to this member's store."),
        .init("busbar_cell_log_entries", .gauge, "Entries in this member's Raft log."),
        .init("busbar_cell_unfit", .gauge, labels: ["cause"], "1 while this member is unfit to lead for a cause."),
        .init("busbar_cell_spare_members", .gauge, "Member failures that the quorum can still tolerate."),
        .init(
            "busbar_cell_member_up",
            .gauge,
            labels: ["member"],
            "1 while a member is reachable, caught up and has disk space."
        ),
        .init(
            "busbar_cell_member_missing_entries",
            .gauge,
            labels: ["member"],
            "A member's replication lag, in committed entries."
        ),
        .init(
            "busbar_cell_checkpoints_total",
            .counter,
            labels: ["outcome"],
            "Checkpoints for members that are too far behind, by outcome."
        ),
        .init("busbar_cell_checkpoint_bytes_total", .counter, unit: .bytes, "Bytes of checkpoints sent to members."),
        .init(
            "busbar_reload_timestamp_seconds",
            .gauge,
            unit: .seconds,
            "Unix time of the last reload."
        ),
        .init("busbar_reload_refused", .gauge, "Errors in the last reload."),
        .init("busbar_reload_needs_restart", .gauge, "Changed configuration keys that require a restart."),
        .init("busbar_store_records_total", .counter, "Events appended to the journal."),
        .init("busbar_store_syncs_total", .counter, "Journal fsyncs."),
        .init("busbar_store_journal_written_bytes_total", .counter, unit: .bytes, "Bytes written to the journal."),
        .init("busbar_store_journal_bytes", .gauge, unit: .bytes, "Size of the journal on disk."),
        .init("busbar_store_unresolved_deliveries", .gauge, "Deliveries that the journal holds."),
        .init("busbar_store_parked_deliveries", .gauge, "Deliveries in retry queues."),
        .init(
            "busbar_store_unreadable_records_total",
            .counter,
            "Events lost to an unreadable journal."
        ),
        .init("busbar_store_corrupt_files", .gauge, "Files of the store that are known to be corrupt or missing."),
        .init("busbar_store_scrubbed_bytes_total", .counter, unit: .bytes, "Bytes that the scrub has verified."),
        .init("busbar_store_scrubs_total", .counter, "Completed scrubs."),
        .init("busbar_store_scrub_failing", .gauge, "1 if the last scrub could not read the whole store."),
        .init("busbar_store_resident_bytes", .gauge, unit: .bytes, "Memory of messages that are served without rows."),
        .init("busbar_store_dead_bytes", .gauge, unit: .bytes, "Estimated reclaimable disk space."),
        .init("busbar_store_reclaimed_bytes_total", .counter, unit: .bytes, "Reclaimed disk space."),
        .init("busbar_store_full", .gauge, "1 while the disk is full."),
        .init("busbar_store_free_bytes", .gauge, unit: .bytes, "Free disk space above the reserve."),
        .init("busbar_audit_records_total", .counter, "Records written to the audit log."),
        .init("busbar_audit_lost_total", .counter, "Audit records that could not be written."),
        .init("busbar_trace_spans_total", .counter, labels: ["outcome"], "Trace spans, sent or lost."),
        .init("process_resident_memory_bytes", .gauge, unit: .bytes, "Resident memory."),
    ]
}
