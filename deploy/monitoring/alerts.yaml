# Alerts for Busbar, as `busbar metrics --alerts` prints them. Name this file in `rule_files` of Prometheus.
groups:
  - name: busbar
    rules:
      - alert: BusbarNodeDown
        expr: 'up{job="busbar"} == 0 or absent(up{job="busbar"})'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus gets no metrics from a node.'
          description: 'Look at the log of the node: `journalctl -u busbar@NAME`.'
          page: docs/operations/troubleshooting.md
      - alert: BusbarStoreFull
        expr: 'busbar_store_full == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The disk is full, and the node refuses new data.'
          description: 'Free disk space, or empty queues that nobody needs. Messages can still be received and deleted.'
          page: docs/reference/configuration.md#disk-space
      - alert: BusbarStoreCorrupt
        expr: 'busbar_store_corrupt_files > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A file of the store is corrupt or missing.'
          description: 'Check the disk. A member of a cell heals itself. Stop a single node, and run busbar store repair.'
          page: docs/operations/corruption.md
      - alert: BusbarScrubFailing
        expr: 'busbar_store_scrub_failing == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The scrub cannot read the store, so corruption may go unnoticed.'
          description: 'The node''s log names the file and the error. Check the disk and the permissions.'
          page: docs/operations/corruption.md#the-scrub
      - alert: BusbarDraining
        expr: 'busbar_draining == 1'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'The node has refused new events for hours, because it is being drained.'
          description: 'End the maintenance with `busbar drain --cancel`.'
          page: docs/operations/backup.md#drain-a-node-before-maintenance
      - alert: BusbarReloadRefused
        expr: 'busbar_reload_refused > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The last reload refused something, and the node would not start with its files as they are.'
          description: 'Run `busbar config reload`, which names the mistakes, and correct them.'
          page: docs/reference/configuration.md#reload
      - alert: BusbarNeedsRestart
        expr: 'busbar_reload_needs_restart > 0'
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: 'Changed keys of the configuration are not in use.'
          description: 'Restart the node.'
          page: docs/reference/configuration.md#reload
      - alert: BusbarAuditLost
        expr: 'increase(busbar_audit_lost_total[10m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Records of the audit log are lost.'
          description: 'Look for the reason in the log, such as a full disk.'
          page: docs/operations/audit.md#files
      - alert: BusbarLimitReached
        expr: 'increase(busbar_http_limit_hits_total[10m]) > 0 or increase(busbar_peer_listener_http_limit_hits_total[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Clients or other nodes exceed the limit in the label `limit` again and again.'
          description: 'Find the client, or raise the limit.'
          page: docs/reference/security-limits.md
      - alert: BusbarEventsLost
        expr: 'increase(busbar_deliveries_lost_total[10m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Events were removed without a delivery, and no dead-letter queue took them.'
          description: 'The log has the target and the reason. Give the target a dead-letter queue.'
          page: docs/guides/dead-letters.md
      - alert: BusbarDeadLetters
        expr: 'increase(busbar_deliveries_dead_lettered_total[10m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Events went to a dead-letter queue.'
          description: '`busbar dlq list` shows the reasons, and `busbar dlq redrive` sends the events again.'
          page: docs/guides/dead-letters.md
      - alert: BusbarDeliveriesWait
        expr: 'busbar_deliveries_waiting > busbar_deliveries_waiting offset 10m > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'More and more events of a bus wait for their targets.'
          description: 'A target is down or slow. `busbar top` shows which one, with its last error.'
          page: docs/operations/monitoring.md#see-what-happens-now
      - alert: BusbarArchivesStopped
        expr: 'busbar_archives_stopped_seconds > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Archives keep no new events, because the disk is nearly full. Buses still take them.'
          description: 'Free disk space.'
          page: docs/guides/archives.md#when-the-disk-is-nearly-full
      - alert: BusbarReplayFailed
        expr: 'increase(busbar_replays_failed_total[10m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'A replay could not go on.'
          description: 'The log and `StateReason` of the replay have the reason. Start another replay.'
          page: docs/guides/archives.md#replays
      - alert: BusbarSchedulesLate
        expr: 'busbar_schedule_lag_milliseconds > 60000 and increase(busbar_schedule_occurrences_late_total[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Schedules happen more than a minute late.'
          description: 'The node is overloaded, or its clock was set. After a start, the node may be repeating what it has missed.'
          page: docs/guides/schedules.md#missed-times
      - alert: BusbarScheduleRefused
        expr: 'increase(busbar_schedule_occurrences_refused_total[10m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Schedules cannot happen.'
          description: 'The log names them and the reason.'
          page: docs/guides/schedules.md
      - alert: BusbarQuotaReached
        expr: 'increase(busbar_quota_refusals_total[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The account in the label `account` has reached a quota, or floods the node.'
          description: 'Ask the owner of the account, or change the quota.'
          page: docs/reference/quotas.md
      - alert: BusbarAccountFrozen
        expr: 'busbar_accounts_frozen > 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'An account is moving to another cell, and its callers get errors meanwhile.'
          description: '`busbar account move` shows what the move waits for, and `--undo` ends it.'
          page: docs/operations/account-moves.md
      - alert: BusbarQueueNotRead
        expr: 'busbar_queue_oldest_age_seconds > 14400'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'Messages have waited in the queue in the label `queue` for hours.'
          description: 'Start its consumers. Messages are removed after their retention period.'
          page: docs/reference/metrics.md#queues
      - alert: BusbarCertificateNotRenewed
        expr: 'busbar_certificate_expires_in_seconds{kind!="revocationList"} < 0.3 * busbar_certificate_lifetime_seconds'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'More than two thirds of a certificate''s life are over.'
          description: 'Issue a new certificate. The node uses it without a restart.'
          page: docs/operations/certificates.md#renew-a-certificate
      - alert: BusbarCertificateExpires
        expr: 'busbar_certificate_expires_in_seconds < 0.1 * busbar_certificate_lifetime_seconds'
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'A certificate or a revocation list is about to expire, or has expired.'
          description: 'Replace the file that the labels `kind` and `name` describe.'
          page: docs/operations/certificates.md#alarms
      - alert: BusbarCertificateUnusable
        expr: 'busbar_certificate_uses_former_files == 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'New certificate files are not usable, and the node still uses the former ones.'
          description: 'Look for the reason in the log, and correct the files.'
          page: docs/operations/certificates.md#changed-files
      - alert: BusbarEdgeAuthorityExpires
        expr: 'busbar_edge_authority_expires_in_seconds < 30 * 86400'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The edge CA expires within 30 days, or cannot be used.'
          description: '`busbar doctor` has the reason. Renew the CA.'
          page: docs/operations/edge-enrollment.md#renew-or-replace-the-edge-ca
      - alert: BusbarEdgeRevocationLags
        expr: 'busbar_edge_revocations_lagging_cells > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A cell may still accept a revoked edge.'
          description: '`busbar doctor` names the cell and the reason.'
          page: docs/operations/edge-enrollment.md#list-and-revoke
      - alert: BusbarRootKeyUnusable
        expr: 'busbar_root_key_usable == 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'The node cannot use its root key, and would not serve after a restart.'
          description: 'Do not restart it. `busbar doctor` has the reason.'
          page: docs/operations/encryption.md#when-the-root-key-is-unavailable
      - alert: BusbarTenantKeyUnavailable
        expr: 'busbar_key_paused_resources > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Resources are paused, because their KMS key is unavailable.'
          description: 'The label `key` names it. Ask its account whether that is intended.'
          page: docs/operations/encryption.md#monitoring
      - alert: BusbarCiphertextAltered
        expr: 'increase(busbar_encryption_authentication_failures_total[1h]) > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Stored data has failed authentication.'
          description: 'Run `busbar store scrub`, and find out who can write the data directory.'
          page: docs/operations/encryption.md#monitoring
      - alert: BusbarCellWithoutActive
        expr: 'busbar_cell_has_active == 0'
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: 'A member of a cell reaches no leader. If all members say so, the cell does not serve.'
          description: 'A quorum of the members must run and reach each other. `busbar cell status` has the reason.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellAtRisk
        expr: 'busbar_cell_spare_members <= 0 and busbar_cell_members >= 3'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The cell stops when one more node fails.'
          description: '`busbar cell status` names the node that is missing. Start it.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellMemberMissing
        expr: 'busbar_cell_member_up == 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node in the label `member` does not respond, is far behind, or has too little free space on its disk.'
          description: 'Start it, or free disk space. If its machine will not come back, replace it.'
          page: docs/operations/high-availability.md#replace-a-machine
      - alert: BusbarCellMemberUnfit
        expr: 'busbar_cell_unfit{cause!~"drained|version"} == 1'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'The node is unfit to lead its cell, for the reason in the label `cause`.'
          description: '`busbar cell status` prints the problem and its remedy.'
          page: docs/operations/high-availability.md#fitness-to-lead
      - alert: BusbarCellMemberSlow
        expr: 'busbar_cell_member_missing_entries > busbar_cell_member_missing_entries offset 5m > 1000'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The node in the label `member` falls behind the others.'
          description: 'Look at its disk and its network.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellUnsteady
        expr: 'increase(busbar_cell_takeovers_total[1h]) > 2'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'The leader of a cell has changed several times in an hour.'
          description: 'The members lose each other. Look at the network, and at the disks of the members.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellCheckpointFailed
        expr: 'increase(busbar_cell_checkpoints_total{outcome="failed"}[1h]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'A member of a cell cannot be brought up to date.'
          description: 'The log of that member has the reason, such as a full disk.'
          page: docs/operations/high-availability.md#limits
      - alert: BusbarForwardQueueNearlyFull
        expr: 'busbar_forward_queue_fullest_permille > 800'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A queue towards another cell is nearly full.'
          description: 'Find out why the other cell cannot be reached. When the queue is full, `whenFull` applies.'
          page: docs/operations/edges.md#queue-limits
      - alert: BusbarForwardQueueFull
        expr: 'increase(busbar_events_queue_full_total[10m]) > 0 or increase(busbar_deliveries_overflowed_total[10m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'A full queue towards another cell refuses events, or removes them.'
          description: 'Bring the other cell back, or allow a longer queue.'
          page: docs/operations/edges.md#queue-limits
      - alert: BusbarForwardRefused
        expr: 'increase(busbar_forward_failures_total{reason=~"noRoute|untrusted"}[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Events wait for an account that no cell hosts, or that a certificate does not cover.'
          description: '`busbar map` shows the account. Correct the target of the rule, or the certificate.'
          page: docs/concepts/forwarding.md#retries
      - alert: BusbarUplinkDown
        expr: 'busbar_uplink_up == 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'An edge has no connection to the cell of the node in the label `address`, and gets no events from it.'
          description: 'Check the network of the edge. The log of the edge has the reason.'
          page: docs/operations/edges.md
      - alert: BusbarEdgeSilent
        expr: 'max_over_time(busbar_uplinks_silent[5m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'An edge is connected and does not respond.'
          description: '`busbar_uplink_silent_seconds` names it. Look at its log.'
          page: docs/operations/edges.md#how-other-nodes-see-an-edge
      - alert: BusbarNodeMissing
        expr: 'busbar_membership_present < max_over_time(min_over_time(busbar_membership_present[5m])[1d:1m])'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node sees fewer nodes than it did in the last day.'
          description: '`busbar cluster members` names the missing one. Start it, or check its network.'
          page: docs/operations/gossip.md#alarms
      - alert: BusbarNodeSlow
        expr: 'busbar_membership_local_health > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node itself is slow, and responds to other nodes late.'
          description: 'Look at the load of its machine.'
          page: docs/operations/gossip.md
      - alert: BusbarClockWrong
        expr: 'busbar_clock_wrong == 1 or busbar_membership_nodes_ahead_of_clock > 0'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'A clock is wrong: that of the node in the label `node`, or that of a node far ahead of this one.'
          description: 'Set the clock, for example with NTP. `busbar_clock_ahead_milliseconds` has the distance.'
          page: docs/operations/gossip.md#clocks
      - alert: BusbarKeyRingsDiffer
        expr: 'busbar_membership_unknown_keys > 0 or increase(busbar_membership_dropped_total{reason="unsealed"}[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node uses another key ring.'
          description: '`busbar cluster members` names it. Give it the key ring of the others.'
          page: docs/operations/gossip.md#the-key-ring
