import Metrics

/// Events, deliveries, schedules, archives and replays.
extension SeriesDeclaration {
    private static let byBus = ["account", "region", "bus"]

    static let eventSeries: [SeriesDeclaration] = [
        .init("busbar_archives", .gauge, "Archives."),
        .init("busbar_archived_events", .gauge, "Events in archives."),
        .init("busbar_archived_bytes", .gauge, unit: .bytes, "Compressed size of all archives."),
        .init("busbar_retained_buses", .gauge, "Retained buses."),
        .init("busbar_retained_bytes", .gauge, unit: .bytes, "Stored size of the logs of retained buses."),
        .init("busbar_subscribers", .gauge, labels: ["state"], "Subscribers of retained buses."),
        .init("busbar_subscribers_unattended", .gauge, "Subscribers whose queues have no consumer."),
        .init(
            "busbar_subscribers_holding",
            .gauge,
            "Stalled subscribers for which logs keep events that would expire."
        ),
        .init(
            "busbar_subscriber_waiting_bytes",
            .gauge,
            unit: .bytes,
            "Events that subscribers have read and not yet attempted."
        ),
        .init("busbar_replays_active", .gauge, "Replays in progress."),
        .init("busbar_replayed_events_total", .counter, "Replayed events."),
        .init("busbar_replay_refused_events_total", .counter, "Replayed events that were denied or unreadable."),
        .init("busbar_replays_failed_total", .counter, "Failed replays."),
        .init("busbar_schedule_occurrences_total", .counter, "Schedule runs."),
        .init("busbar_schedule_occurrences_late_total", .counter, "Schedule runs more than 60 s late."),
        .init("busbar_schedule_occurrences_skipped_total", .counter, "Missed schedule runs that were skipped."),
        .init("busbar_schedule_occurrences_refused_total", .counter, "Schedule runs that could not start."),
        .init(
            "busbar_schedule_lag_milliseconds",
            .gauge,
            unit: .milliseconds,
            "Delay of the last schedule run."
        ),
        .init("busbar_events_accepted_total", .counter, labels: byBus, "Accepted events."),
        .init("busbar_events_matched_total", .counter, labels: byBus, "Events that a rule matched."),
        .init("busbar_events_unmatched_total", .counter, labels: byBus, "Events that no rule matched."),
        .init("busbar_rules_triggered_total", .counter, labels: byBus, "Rule matches, one per event and rule."),
        .init("busbar_deliveries_created_total", .counter, labels: byBus, "Deliveries created."),
        .init("busbar_deliveries_recovered_total", .counter, labels: byBus, "Pending deliveries recovered at startup."),
        .init("busbar_deliveries_delivered_total", .counter, labels: byBus, "Successful deliveries."),
        .init("busbar_deliveries_retried_total", .counter, labels: byBus, "Deliveries that succeeded on a retry."),
        .init("busbar_delivery_attempts_failed_total", .counter, labels: byBus, "Failed delivery attempts."),
        .init(
            "busbar_deliveries_held_back_total",
            .counter,
            labels: byBus,
            "Deliveries postponed by local backpressure."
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
            "Deliveries dropped for lack of a usable dead-letter queue or bus."
        ),
        .init(
            "busbar_deliveries_expired_total",
            .counter,
            labels: byBus,
            "Deliveries that expired without a dead-letter queue."
        ),
        .init(
            "busbar_deliveries_kept_total",
            .counter,
            labels: byBus,
            "Dropped and expired deliveries that were kept."
        ),
        .init("busbar_events_denied_total", .counter, labels: byBus, "Requests and forwarded events denied by policy."),
        .init(
            "busbar_events_duplicate_total",
            .counter,
            labels: byBus,
            "Forwarded events dropped as duplicates."
        ),
        .init("busbar_deliveries_waiting", .gauge, labels: byBus, "Pending deliveries."),
        .init(
            "busbar_deliveries_paused",
            .gauge,
            labels: byBus,
            "Pending deliveries of paused rules and destinations."
        ),
        .init(
            "busbar_deliveries_waiting_bytes",
            .gauge,
            unit: .bytes,
            labels: byBus,
            "Size of pending deliveries."
        ),
        .init("busbar_put_events_calls_total", .counter, "PutEvents calls."),
        .init("busbar_put_events_refused_total", .counter, "PutEvents calls refused as a whole."),
        .init("busbar_put_events_entries_total", .counter, "Entries of PutEvents."),
        .init("busbar_put_events_failed_entries_total", .counter, "PutEvents entries refused individually."),
        .init("busbar_calls_repeated_total", .counter, "Retries that were recognized."),
        .init("busbar_calls_in_doubt_total", .counter, "Retries that may have repeated an earlier attempt."),
        .init("busbar_calls_evicted_total", .counter, "Calls forgotten early for lack of memory."),
        .init("busbar_call_memory_bytes", .gauge, unit: .bytes, "Memory used to recognize retries."),
        .init("busbar_events_unknown_bus_total", .counter, "Events to a bus that does not exist."),
        .init("busbar_event_loops_total", .counter, "Events stopped by loop detection or the hop limit."),
        .init("busbar_deliveries_orphaned_total", .counter, "Deliveries to unknown targets."),
        .init("busbar_deliveries_lost_total", .counter, "Dropped and expired deliveries of all buses, kept or not."),
        .init("busbar_order_gaps_total", .counter, "Deliveries of ordered rules that were given up."),
        .init(
            "busbar_deliveries_overflowed_total",
            .counter,
            "Deliveries evicted from a full forwarding queue."
        ),
        .init(
            "busbar_events_queue_full_total",
            .counter,
            "Events refused by a full forwarding queue."
        ),
        .init("busbar_deliveries_active", .gauge, "Deliveries in memory."),
    ]
}
