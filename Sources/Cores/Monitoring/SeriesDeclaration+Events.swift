import Metrics

/// Events, deliveries, schedules, archives and replays.
extension SeriesDeclaration {
    private static let byBus = ["account", "region", "bus"]

    static let eventSeries: [SeriesDeclaration] = [
        .init("busbar_archives", .gauge, "Archives."),
        .init("busbar_archived_events", .gauge, "Events in archives."),
        .init("busbar_archived_bytes", .gauge, unit: .bytes, "Disk bytes of archives."),
        .init("busbar_archive_lost_events_total", .counter, "Events that an archive had no space for."),
        .init(
            "busbar_archives_stopped_seconds",
            .gauge,
            unit: .seconds,
            "Seconds since archives have no space; 0 while they do."
        ),
        .init("busbar_replays_active", .gauge, "Replays that are not over."),
        .init("busbar_replayed_events_total", .counter, "Events that came to a bus again."),
        .init("busbar_replay_refused_events_total", .counter, "Events of replays that were refused."),
        .init("busbar_replays_failed_total", .counter, "Replays that failed."),
        .init("busbar_schedule_occurrences_total", .counter, "Occurrences that happened."),
        .init("busbar_schedule_occurrences_late_total", .counter, "Occurrences that happened late."),
        .init("busbar_schedule_occurrences_skipped_total", .counter, "Missed times that did not happen."),
        .init("busbar_schedule_occurrences_refused_total", .counter, "Occurrences that could not happen."),
        .init(
            "busbar_schedule_lag_milliseconds",
            .gauge,
            unit: .milliseconds,
            "How much later than planned the last occurrence happened."
        ),
        .init("busbar_events_accepted_total", .counter, labels: byBus, "Events taken in by a bus."),
        .init("busbar_events_matched_total", .counter, labels: byBus, "Events that a rule matched."),
        .init("busbar_events_unmatched_total", .counter, labels: byBus, "Events that no rule matched."),
        .init("busbar_rules_triggered_total", .counter, labels: byBus, "Rules that events set off."),
        .init("busbar_deliveries_created_total", .counter, labels: byBus, "Deliveries made for events."),
        .init("busbar_deliveries_recovered_total", .counter, labels: byBus, "Deliveries found waiting at the start."),
        .init("busbar_deliveries_delivered_total", .counter, labels: byBus, "Deliveries that reached their target."),
        .init("busbar_deliveries_retried_total", .counter, labels: byBus, "Deliveries that needed a further attempt."),
        .init("busbar_delivery_attempts_failed_total", .counter, labels: byBus, "Attempts that failed."),
        .init(
            "busbar_deliveries_held_back_total",
            .counter,
            labels: byBus,
            "Attempts not made, for lack of capacity here."
        ),
        .init(
            "busbar_deliveries_dead_lettered_total",
            .counter,
            labels: byBus,
            "Deliveries moved to a dead-letter queue."
        ),
        .init(
            "busbar_deliveries_dropped_total",
            .counter,
            labels: byBus,
            "Deliveries that no dead-letter queue took, or for no bus."
        ),
        .init("busbar_deliveries_expired_total", .counter, labels: byBus, "Deliveries that grew too old."),
        .init("busbar_events_denied_total", .counter, labels: byBus, "Requests and forwards that a policy refused."),
        .init(
            "busbar_events_duplicate_total",
            .counter,
            labels: byBus,
            "Events of other cells that were known already."
        ),
        .init("busbar_deliveries_waiting", .gauge, labels: byBus, "Deliveries that still wait."),
        .init(
            "busbar_deliveries_waiting_bytes",
            .gauge,
            unit: .bytes,
            labels: byBus,
            "Bytes of events in deliveries that still wait."
        ),
        .init("busbar_put_events_calls_total", .counter, "PutEvents calls."),
        .init("busbar_put_events_refused_total", .counter, "PutEvents calls refused as a whole."),
        .init("busbar_put_events_entries_total", .counter, "Entries of PutEvents."),
        .init("busbar_put_events_failed_entries_total", .counter, "Entries refused for themselves."),
        .init("busbar_events_unknown_bus_total", .counter, "Events to a bus that does not exist."),
        .init("busbar_event_loops_total", .counter, "Forwards ended by the loop rules."),
        .init("busbar_deliveries_orphaned_total", .counter, "Deliveries to unknown targets."),
        .init("busbar_deliveries_lost_total", .counter, "Deliveries of all buses that were dropped or grew too old."),
        .init(
            "busbar_deliveries_overflowed_total",
            .counter,
            "Deliveries that a full queue towards another cell pushed out."
        ),
        .init(
            "busbar_events_queue_full_total",
            .counter,
            "Events refused because a queue towards another cell was full."
        ),
        .init("busbar_deliveries_active", .gauge, "Deliveries in memory."),
    ]
}
