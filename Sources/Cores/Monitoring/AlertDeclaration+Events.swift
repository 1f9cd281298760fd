/// Deliveries, archives and schedules.
extension AlertDeclaration {
    static let eventAlerts: [AlertDeclaration] = [
        .init(
            "BusbarEventsLost",
            .critical,
            when: "increase(busbar_deliveries_lost_total[10m]) > 0",
            for: "0m",
            "Events were removed without a delivery, and no dead-letter queue took them.",
            "The log has the target and the reason. Give the target a dead-letter queue.",
            page: "guides/dead-letters.md"
        ),
        .init(
            "BusbarDeadLetters",
            .warning,
            when: "increase(busbar_deliveries_dead_lettered_total[10m]) > 0",
            for: "0m",
            "Events went to a dead-letter queue.",
            "`busbar dlq list` shows the reasons, and `busbar dlq redrive` sends the events again.",
            page: "guides/dead-letters.md"
        ),
        .init(
            "BusbarDeliveriesWait",
            .warning,
            when: "busbar_deliveries_waiting > busbar_deliveries_waiting offset 10m > 0",
            for: "10m",
            "More and more events of a bus wait for their targets.",
            "A target is down or slow. `busbar top` shows which one, with its last error.",
            page: "operations/monitoring.md#see-what-happens-now"
        ),
        .init(
            "BusbarArchivesStopped",
            .critical,
            when: "busbar_archives_stopped_seconds > 0",
            for: "1m",
            "Archives keep no new events, because the disk is nearly full. Buses still take them.",
            "Free disk space.",
            page: "guides/archives.md#when-the-disk-is-nearly-full"
        ),
        .init(
            "BusbarReplayFailed",
            .warning,
            when: "increase(busbar_replays_failed_total[10m]) > 0",
            for: "0m",
            "A replay could not go on.",
            "The log and `StateReason` of the replay have the reason. Start another replay.",
            page: "guides/archives.md#replays"
        ),
        .init(
            "BusbarSchedulesLate",
            .warning,
            when:
                "busbar_schedule_lag_milliseconds > 60000 and increase(busbar_schedule_occurrences_late_total[10m]) > 0",
            for: "10m",
            "Schedules happen more than a minute late.",
            "The node is overloaded, or its clock was set. After a start, the node may be repeating what it has missed.",
            page: "guides/schedules.md#missed-times"
        ),
        .init(
            "BusbarScheduleRefused",
            .warning,
            when: "increase(busbar_schedule_occurrences_refused_total[10m]) > 0",
            for: "0m",
            "Schedules cannot happen.",
            "The log names them and the reason.",
            page: "guides/schedules.md"
        ),
    ]
}
