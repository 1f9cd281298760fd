/// The node itself, its accounts and its certificates.
extension AlertDeclaration {
    static let nodeAlerts: [AlertDeclaration] = [
        .init(
            "BusbarNodeDown",
            .critical,
            when: #"up{job="busbar"} == 0 or absent(up{job="busbar"})"#,
            for: "2m",
            "Prometheus cannot scrape a node.",
            "Check `journalctl -u busbar@NAME`.",
            page: "operations/troubleshooting.md"
        ),
        .init(
            "BusbarStoreFull",
            .critical,
            when: "busbar_store_full == 1",
            for: "1m",
            "The disk is full, and the node refuses new data.",
            "Free disk space, or purge unneeded queues. Consumers still work.",
            page: "reference/configuration.md#disk-space"
        ),
        .init(
            "BusbarMemoryShort",
            .critical,
            when: "busbar_memory_short == 1 or increase(busbar_memory_shortages_total[10m]) > 2",
            for: "1m",
            "The node is near its memory limit, and refuses new work.",
            "Give it more memory, or move accounts. Consumers still work.",
            page: "reference/sizing.md#memory"
        ),
        .init(
            "BusbarStoreCorrupt",
            .critical,
            when: "busbar_store_corrupt_files > 0",
            for: "1m",
            "A store file is corrupt or missing.",
            "Check the disk. A replicated cell heals itself. Stop a single node, and run `busbar store repair`.",
            page: "operations/troubleshooting.md#repair-a-corrupt-store"
        ),
        .init(
            "BusbarScrubFailing",
            .warning,
            when: "busbar_store_scrub_failing == 1",
            for: "15m",
            "The scrub cannot read the store, so corruption may go unnoticed.",
            "Check the disk, and the permissions of the file named in the log.",
            page: "reference/corruption.md#the-scrub"
        ),
        .init(
            "BusbarDraining",
            .warning,
            when: "busbar_draining == 1",
            for: "2h",
            "A draining node has refused new events for hours.",
            "End the maintenance with `busbar drain --cancel`.",
            page: "operations/backup.md#drain-a-node-before-maintenance"
        ),
        .init(
            "BusbarReloadRefused",
            .warning,
            when: "busbar_reload_refused > 0",
            for: "5m",
            "The configuration has errors that would prevent a restart.",
            "Correct the errors that `busbar config reload` reports.",
            page: "reference/configuration.md#reload"
        ),
        .init(
            "BusbarNeedsRestart",
            .warning,
            when: "busbar_reload_needs_restart > 0",
            for: "1d",
            "Configuration changes are waiting for a restart.",
            "Restart the node.",
            page: "reference/configuration.md#reload"
        ),
        .init(
            "BusbarAuditLost",
            .critical,
            when: rise(of: "busbar_audit_lost_total"),
            for: "0m",
            "Audit records were lost.",
            "Check the log and the free disk space.",
            page: "reference/audit-log.md#files"
        ),
        .init(
            "BusbarLimitReached",
            .warning,
            when: "increase(busbar_http_limit_hits_total[10m]) > 0 "
                + "or increase(busbar_peer_listener_http_limit_hits_total[10m]) > 0",
            for: "10m",
            "Clients or peers repeatedly exceed a listener limit.",
            "Find the client, or raise the limit.",
            page: "reference/security-limits.md"
        ),
    ]

    static let accountAlerts: [AlertDeclaration] = [
        .init(
            "BusbarQuotaReached",
            .warning,
            when: rise(of: "busbar_quota_refusals_total"),
            for: "5m",
            "An account has reached a quota or its fair share.",
            "Contact its owner, or raise the quota.",
            page: "reference/quotas.md"
        ),
        .init(
            "BusbarAccountFrozen",
            .critical,
            when: "busbar_accounts_frozen > 0",
            for: "5m",
            "An account is unavailable while it moves to another cell.",
            "`busbar account move` shows the progress, and `--undo` cancels the move.",
            page: "operations/load-balancing.md#move-an-account"
        ),
        .init(
            "BusbarQueueNotRead",
            .warning,
            when: "busbar_queue_oldest_age_seconds > 14400",
            for: "1h",
            "A queue's oldest message has waited for hours.",
            "Start its consumers before the messages expire.",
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
            "A certificate is past 70% of its lifetime.",
            "Renew it. No restart is needed.",
            page: "operations/encryption.md#renew-a-certificate"
        ),
        .init(
            "BusbarCertificateExpires",
            .critical,
            when: "busbar_certificate_expires_in_seconds < 0.1 * busbar_certificate_lifetime_seconds",
            for: "10m",
            "A certificate or CRL expires soon or has expired.",
            "Replace the file that the labels identify.",
            page: "reference/certificates.md#alarms"
        ),
        .init(
            "BusbarCertificateUnusable",
            .warning,
            when: "busbar_certificate_uses_former_files == 1",
            for: "10m",
            "New certificate files are invalid, so the previous ones remain in use.",
            "Correct the error shown in the log.",
            page: "reference/certificates.md#changed-files"
        ),
        .init(
            "BusbarCertificateRenewalFails",
            .warning,
            when: "busbar_certificate_renewal_fails == 1",
            for: "1h",
            "A node cannot renew its certificates.",
            "`busbar doctor` there has the reason.",
            page: "reference/certificates.md#automatic-renewal"
        ),
        .init(
            "BusbarNodeNotRenewed",
            .warning,
            when: #"busbar_nodes_enrolled{state="late"} > 0"#,
            for: "1h",
            "An enrolled node has not renewed its certificates.",
            "`busbar doctor` names it. Start it, or revoke it.",
            page: "reference/certificates.md#automatic-renewal"
        ),
    ]
}
