/// The node itself, its accounts and its certificates.
extension AlertDeclaration {
    static let nodeAlerts: [AlertDeclaration] = [
        .init(
            "BusbarNodeDown",
            .critical,
            when: #"up{job="busbar"} == 0 or absent(up{job="busbar"})"#,
            for: "2m",
            "Prometheus gets no metrics from a node.",
            "Look at the log of the node: `journalctl -u busbar@NAME`.",
            page: "operations/troubleshooting.md"
        ),
        .init(
            "BusbarStoreFull",
            .critical,
            when: "busbar_store_full == 1",
            for: "1m",
            "The disk is full, and the node refuses new data.",
            "Free disk space, or empty queues that nobody needs. Messages can still be received and deleted.",
            page: "reference/configuration.md#disk-space"
        ),
        .init(
            "BusbarStoreCorrupt",
            .critical,
            when: "busbar_store_corrupt_files > 0",
            for: "1m",
            "A file of the store is corrupt or missing.",
            "Check the disk. A member of a cell heals itself. Stop a single node, and run busbar store repair.",
            page: "operations/corruption.md"
        ),
        .init(
            "BusbarScrubFailing",
            .warning,
            when: "busbar_store_scrub_failing == 1",
            for: "15m",
            "The scrub cannot read the store, so corruption may go unnoticed.",
            "The node's log names the file and the error. Check the disk and the permissions.",
            page: "operations/corruption.md#the-scrub"
        ),
        .init(
            "BusbarDraining",
            .warning,
            when: "busbar_draining == 1",
            for: "2h",
            "The node has refused new events for hours, because it is being drained.",
            "End the maintenance with `busbar drain --cancel`.",
            page: "operations/backup.md#drain-a-node-before-maintenance"
        ),
        .init(
            "BusbarReloadRefused",
            .warning,
            when: "busbar_reload_refused > 0",
            for: "5m",
            "The last reload refused something, and the node would not start with its files as they are.",
            "Run `busbar config reload`, which names the mistakes, and correct them.",
            page: "reference/configuration.md#reload"
        ),
        .init(
            "BusbarNeedsRestart",
            .warning,
            when: "busbar_reload_needs_restart > 0",
            for: "1d",
            "Changed keys of the configuration are not in use.",
            "Restart the node.",
            page: "reference/configuration.md#reload"
        ),
        .init(
            "BusbarAuditLost",
            .critical,
            when: "increase(busbar_audit_lost_total[10m]) > 0",
            for: "0m",
            "Records of the audit log are lost.",
            "Look for the reason in the log, such as a full disk.",
            page: "operations/audit.md#files"
        ),
        .init(
            "BusbarLimitReached",
            .warning,
            when: "increase(busbar_http_limit_hits_total[10m]) > 0 "
                + "or increase(busbar_peer_listener_http_limit_hits_total[10m]) > 0",
            for: "10m",
            "Clients or other nodes exceed the limit in the label `limit` again and again.",
            "Find the client, or raise the limit.",
            page: "reference/security-limits.md"
        ),
    ]

    static let accountAlerts: [AlertDeclaration] = [
        .init(
            "BusbarQuotaReached",
            .warning,
            when: "increase(busbar_quota_refusals_total[10m]) > 0",
            for: "5m",
            "The account in the label `account` has reached a quota, or floods the node.",
            "Ask the owner of the account, or change the quota.",
            page: "reference/quotas.md"
        ),
        .init(
            "BusbarAccountFrozen",
            .critical,
            when: "busbar_accounts_frozen > 0",
            for: "5m",
            "An account is moving to another cell, and its callers get errors meanwhile.",
            "`busbar account move` shows what the move waits for, and `--undo` ends it.",
            page: "operations/account-moves.md"
        ),
        .init(
            "BusbarQueueNotRead",
            .warning,
            when: "busbar_queue_oldest_age_seconds > 14400",
            for: "1h",
            "Messages have waited in the queue in the label `queue` for hours.",
            "Start its consumers. Messages are removed after their retention period.",
            page: "reference/metrics.md#queues"
        ),
    ]

    static let certificateAlerts: [AlertDeclaration] = [
        .init(
            "BusbarCertificateNotRenewed",
            .warning,
            when: #"busbar_certificate_expires_in_seconds{kind!="revocationList"} "#
                + "< 0.3 * busbar_certificate_lifetime_seconds",
            for: "1h",
            "More than two thirds of a certificate's life are over.",
            "Issue a new certificate. The node uses it without a restart.",
            page: "operations/certificates.md#renew-a-certificate"
        ),
        .init(
            "BusbarCertificateExpires",
            .critical,
            when: "busbar_certificate_expires_in_seconds < 0.1 * busbar_certificate_lifetime_seconds",
            for: "10m",
            "A certificate or a revocation list is about to expire, or has expired.",
            "Replace the file that the labels `kind` and `name` describe.",
            page: "operations/certificates.md#alarms"
        ),
        .init(
            "BusbarCertificateUnusable",
            .warning,
            when: "busbar_certificate_uses_former_files == 1",
            for: "10m",
            "New certificate files are not usable, and the node still uses the former ones.",
            "Look for the reason in the log, and correct the files.",
            page: "operations/certificates.md#changed-files"
        ),
    ]
}
