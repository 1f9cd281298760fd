import Metrics

/// The store, the cell and the process.
extension SeriesDeclaration {
    static let storeSeries: [SeriesDeclaration] = [
        .init("busbar_draining", .gauge, "1 while the node takes nothing new."),
        .init("busbar_cell_active", .gauge, "1 while this member is the leader."),
        .init("busbar_cell_has_active", .gauge, "1 while a leader is known."),
        .init("busbar_cell_term", .gauge, "The term of the leader."),
        .init("busbar_cell_takeovers_total", .counter, "Times this member became the leader."),
        .init("busbar_cell_active_changes_total", .counter, "Times another member became the leader."),
        .init("busbar_cell_members", .gauge, "Members of the cell."),
        .init("busbar_cell_commit_index", .gauge, "The last entry on the disks of a quorum."),
        .init("busbar_cell_applied_index", .gauge, "The last entry in the store of this member."),
        .init("busbar_cell_log_entries", .gauge, "Entries that the log has."),
        .init("busbar_cell_unfit", .gauge, labels: ["cause"], "1 while this member is unfit to lead for a cause."),
        .init("busbar_cell_spare_members", .gauge, "Members that may fail now without stopping the cell."),
        .init("busbar_cell_member_up", .gauge, labels: ["member"], "1 while the cell can count on another member."),
        .init(
            "busbar_cell_member_missing_entries",
            .gauge,
            labels: ["member"],
            "Committed entries that another member does not have."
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
            "When the files of the node were last read again, in seconds since 1970."
        ),
        .init("busbar_reload_refused", .gauge, "Mistakes that the last reload refused."),
        .init("busbar_reload_needs_restart", .gauge, "Changed keys of the configuration that wait for a restart."),
        .init("busbar_store_records_total", .counter, "Events appended."),
        .init("busbar_store_syncs_total", .counter, "Journal fsyncs."),
        .init("busbar_store_journal_written_bytes_total", .counter, unit: .bytes, "Bytes written to the journal."),
        .init("busbar_store_journal_bytes", .gauge, unit: .bytes, "Disk bytes of the journal."),
        .init("busbar_store_unresolved_deliveries", .gauge, "Deliveries that the journal holds."),
        .init("busbar_store_parked_deliveries", .gauge, "Deliveries in retry queues."),
        .init(
            "busbar_store_unreadable_records_total",
            .counter,
            "Events given up because the journal could not be read where they were."
        ),
        .init("busbar_store_corrupt_files", .gauge, "Files of the store that are known to be corrupt or missing."),
        .init("busbar_store_scrubbed_bytes_total", .counter, unit: .bytes, "Bytes that the scrub has verified."),
        .init("busbar_store_scrubs_total", .counter, "Scrubs that have read the whole store."),
        .init("busbar_store_scrub_failing", .gauge, "1 if the last scrub could not read the whole store."),
        .init("busbar_store_dead_bytes", .gauge, unit: .bytes, "Disk bytes of deleted data, estimated."),
        .init("busbar_store_reclaimed_bytes_total", .counter, unit: .bytes, "Disk bytes given back."),
        .init("busbar_store_full", .gauge, "1 while the disk is full."),
        .init("busbar_store_free_bytes", .gauge, unit: .bytes, "Bytes that the disk takes before it counts as full."),
        .init("busbar_audit_records_total", .counter, "Records written to the audit log."),
        .init("busbar_audit_lost_total", .counter, "Records that the audit log could not take."),
        .init("busbar_trace_spans_total", .counter, labels: ["outcome"], "Spans of traces by what became of them."),
        .init("process_resident_memory_bytes", .gauge, unit: .bytes, "Resident memory."),
    ]
}
