/// Deliveries, archives and schedules.
extension AlertDeclaration {
    static let eventAlerts: [AlertDeclaration] = [
        .init(
            "BusbarEventsLost",
            .critical,
            // Releases that keep no letters have only the second counter.
            when: "\(rise(of: "busbar_deliveries_not_kept_total")) or ((\(rise(of: "busbar_deliveries_lost_total"))) "
                + "unless last_over_time(busbar_kept_letters_enabled[10m]))",
            for: "0m",
            "Events were not delivered, dead-lettered or kept.",
            "The log has the target and the reason. Turn kept letters on, or add or fix its dead-letter queue.",
            page: "guides/dead-letters.md"
        ),
        .init(
            "BusbarDeadLetters",
            .warning,
            when: rise(of: "busbar_deliveries_dead_lettered_total"),
            for: "0m",
            "Events went to a dead-letter queue.",
            "Fix the cause that `busbar dlq list` shows, then run `busbar dlq redrive`.",
            page: "guides/dead-letters.md"
        ),
        .init(
            "BusbarKeptLetters",
            .warning,
            when: "busbar_kept_letters > 0",
            for: "5m",
            "Undeliverable events of an account are kept, and count as its stored data.",
            "Fix the cause that `busbar dlq list` shows, then run `busbar dlq redrive` or `busbar dlq purge`.",
            page: "guides/dead-letters.md#kept-letters"
        ),
        .init(
            "BusbarKeptLettersDeleted",
            .critical,
            when: "\(rise(of: "busbar_letters_evicted_total")) or \(rise(of: "busbar_letters_expired_total"))",
            for: "0m",
            "Kept letters were evicted or have expired, so their events are lost.",
            "The log names the queue. Redrive the others, or raise the retention or the limit that deletes them.",
            page: "reference/quotas.md#kept-letters"
        ),
        .init(
            "BusbarDeliveriesWait",
            .warning,
            when: "(busbar_deliveries_waiting - busbar_deliveries_paused or busbar_deliveries_waiting) > "
                + "(busbar_deliveries_waiting offset 10m - busbar_deliveries_paused offset 10m "
                + "or busbar_deliveries_waiting offset 10m) > 0",
            for: "10m",
            "A bus's delivery backlog is growing.",
            "Find the slow or failing target with `busbar top`.",
            page: "operations/monitoring.md#see-what-happens-now"
        ),
        .init(
            "BusbarReplayFailed",
            .warning,
            when: rise(of: "busbar_replays_failed_total"),
            for: "0m",
            "A replay failed.",
            "Check its `StateReason`, and start another replay.",
            page: "guides/archives.md#replays"
        ),
        .init(
            "BusbarSchedulesLate",
            .warning,
            when:
                "busbar_schedule_lag_milliseconds > 60000 and increase(busbar_schedule_occurrences_late_total[10m]) > 0",
            for: "10m",
            "Schedules run more than a minute late.",
            "Check the node's load and clock. After a restart, it may be catching up.",
            page: "guides/schedules.md#missed-times"
        ),
        .init(
            "BusbarScheduleRefused",
            .warning,
            when: rise(of: "busbar_schedule_occurrences_refused_total"),
            for: "0m",
            "Schedules failed to run.",
            "The log names them and the reason.",
            page: "guides/schedules.md"
        ),
    ]
}
