import Metrics

/// Accounts, their queues and functions.
extension SeriesDeclaration {
    private static let byQueue = ["account", "region", "queue"]
    private static let byMetric = ["namespace", "metric"]

    static let tenantSeries: [SeriesDeclaration] = [
        .init("busbar_queue_messages", .gauge, labels: byQueue, "Messages in a queue."),
        .init("busbar_queue_bytes", .gauge, unit: .bytes, labels: byQueue, "Size of a queue's messages."),
        .init("busbar_queue_oldest_age_seconds", .gauge, unit: .seconds, labels: byQueue, "Age of the oldest message."),
        .init(
            "busbar_account_stored_bytes",
            .gauge,
            unit: .bytes,
            labels: ["account"],
            "Bytes that an account stores."
        ),
        .init(
            "busbar_account_subscriber_bytes",
            .gauge,
            unit: .bytes,
            labels: ["account"],
            "Bytes that wait for the subscribers of an account."
        ),
        .init(
            "busbar_account_archived_bytes",
            .gauge,
            unit: .bytes,
            labels: ["account"],
            "Disk space of an account's archives."
        ),
        .init("busbar_account_queues", .gauge, labels: ["account"], "Queues of an account."),
        .init(
            "busbar_account_calls_under_way",
            .gauge,
            labels: ["account"],
            "An account's API calls in flight."
        ),
        .init("busbar_account_connections", .gauge, labels: ["account"], "Connections of an account."),
        .init(
            "busbar_account_cpu_milliseconds_total",
            .counter,
            unit: .milliseconds,
            labels: ["account"],
            "Time of the main thread that an account has used."
        ),
        .init(
            "busbar_account_memory_bytes",
            .gauge,
            unit: .bytes,
            labels: ["account"],
            "Memory that an account has reserved."
        ),
        .init("busbar_account_steps_total", .counter, labels: ["account"], "Counted steps of an account's work."),
        .init(
            "busbar_account_step_limits_total",
            .counter,
            labels: ["account"],
            "Calls and background work of an account that ran out of steps."
        ),
        .init(
            "busbar_unowned_cpu_milliseconds_total",
            .counter,
            unit: .milliseconds,
            "Time of the main thread for work of no single account."
        ),
        .init("busbar_long_turns_total", .counter, "Turns that held up the main thread for 50 ms or more."),
        .init(
            "busbar_longest_turn_milliseconds",
            .gauge,
            unit: .milliseconds,
            "The longest turn of the last one to two minutes."
        ),
        .init("busbar_webhook_requests_total", .counter, labels: ["outcome"], "Requests to webhook sources."),
        .init("busbar_webhook_receipts", .gauge, "Webhook delivery ids kept for deduplication."),
        .init("busbar_webhook_receipts_evicted_total", .counter, "Webhook delivery ids evicted early."),
        .init(
            "busbar_partner_events_total",
            .counter,
            labels: ["outcome"],
            "Events of partners: accepted, or dropped because their source was pending."
        ),
        .init(
            "busbar_partner_sources_unconfirmed",
            .gauge,
            "Partner event sources whose creation or deletion has not reached the customer."
        ),
        .init("busbar_function_workers", .gauge, labels: ["state"], "Function workers."),
        .init("busbar_function_invocations_waiting", .gauge, "Events in memory that wait for a worker."),
        .init(
            "busbar_accounts_frozen",
            .gauge,
            "Accounts frozen for a move to another cell."
        ),
        .init("busbar_account_schedules", .gauge, labels: ["account"], "Schedules of an account."),
        .init("busbar_queue_messages_sent_total", .counter, "Messages sent."),
        .init("busbar_queue_messages_received_total", .counter, "Messages received."),
        .init("busbar_queue_messages_deleted_total", .counter, "Messages deleted."),
        .init("busbar_queue_messages_expired_total", .counter, "Messages past retention."),
        .init("busbar_queue_messages_redriven_total", .counter, "Messages moved to a DLQ."),
        .init("busbar_queue_waiters", .gauge, "Waiting long polls."),
        .init("busbar_queues", .gauge, "Queues."),
        .init(
            "busbar_queue_delivery_milliseconds_total",
            .counter,
            unit: .milliseconds,
            "Total time from accepting events to enqueuing them."
        ),
        .init(
            "busbar_quota_refusals_total",
            .counter,
            labels: ["account", "quota"],
            "Refusals caused by a quota."
        ),
        .init(
            "busbar_metrics_left_out_total",
            .counter,
            "Per-minute CloudWatch metrics omitted because an account has too many resources."
        ),
        .init(
            "busbar_cloudwatch_sum_total",
            .counter,
            labels: byMetric,
            "Sum of a CloudWatch metric over all accounts."
        ),
        .init("busbar_cloudwatch_samples_total", .counter, labels: byMetric, "Sample count of a CloudWatch metric."),
    ]
}
