# Alerts for Busbar, as `busbar metrics --alerts` prints them. Name this file in `rule_files` of Prometheus.
groups:
  - name: busbar
    rules:
      - alert: BusbarNodeDown
        expr: 'up{job="busbar"} == 0 or absent(up{job="busbar"})'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape a node.'
          description: 'Check `journalctl -u busbar@NAME`.'
          page: docs/operations/troubleshooting.md
      - alert: BusbarStoreFull
        expr: 'busbar_store_full == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The disk is full, and the node refuses new data.'
          description: 'Free disk space, or purge unneeded queues. Consumers still work.'
          page: docs/reference/configuration.md#disk-space
      - alert: BusbarMemoryShort
        expr: 'busbar_memory_short == 1 or increase(busbar_memory_shortages_total[10m]) > 2'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The node is near its memory limit, and refuses new work.'
          description: 'Give it more memory, or move accounts. Consumers still work.'
          page: docs/reference/sizing.md#memory
      - alert: BusbarStoreCorrupt
        expr: 'busbar_store_corrupt_files > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A store file is corrupt or missing.'
          description: 'Check the disk. A replicated cell heals itself. Stop a single node, and run `busbar store repair`.'
          page: docs/operations/troubleshooting.md#repair-a-corrupt-store
      - alert: BusbarScrubFailing
        expr: 'busbar_store_scrub_failing == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The scrub cannot read the store, so corruption may go unnoticed.'
          description: 'Check the disk, and the permissions of the file named in the log.'
          page: docs/reference/corruption.md#the-scrub
      - alert: BusbarDraining
        expr: 'busbar_draining == 1'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'A draining node has refused new events for hours.'
          description: 'End the maintenance with `busbar drain --cancel`.'
          page: docs/operations/backup.md#drain-a-node-before-maintenance
      - alert: BusbarReloadRefused
        expr: 'busbar_reload_refused > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The configuration has errors that would prevent a restart.'
          description: 'Correct the errors that `busbar config reload` reports.'
          page: docs/reference/configuration.md#reload
      - alert: BusbarNeedsRestart
        expr: 'busbar_reload_needs_restart > 0'
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: 'Configuration changes are waiting for a restart.'
          description: 'Restart the node.'
          page: docs/reference/configuration.md#reload
      - alert: BusbarAuditLost
        expr: 'increase(busbar_audit_lost_total[10m]) > 0 or (busbar_audit_lost_total > 0 unless busbar_audit_lost_total == last_over_time(busbar_audit_lost_total[1h] offset 10m))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Audit records were lost.'
          description: 'Check the log and the free disk space.'
          page: docs/reference/audit-log.md#files
      - alert: BusbarLimitReached
        expr: 'increase(busbar_http_limit_hits_total[10m]) > 0 or increase(busbar_peer_listener_http_limit_hits_total[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Clients or peers repeatedly exceed a listener limit.'
          description: 'Find the client, or raise the limit.'
          page: docs/reference/security-limits.md
      - alert: BusbarEventsLost
        expr: 'increase(busbar_deliveries_not_kept_total[10m]) > 0 or (busbar_deliveries_not_kept_total > 0 unless busbar_deliveries_not_kept_total == last_over_time(busbar_deliveries_not_kept_total[1h] offset 10m)) or ((increase(busbar_deliveries_lost_total[10m]) > 0 or (busbar_deliveries_lost_total > 0 unless busbar_deliveries_lost_total == last_over_time(busbar_deliveries_lost_total[1h] offset 10m))) unless last_over_time(busbar_kept_letters_enabled[10m]))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Events were not delivered, dead-lettered or kept.'
          description: 'The log has the target and the reason. Turn kept letters on, or add or fix its dead-letter queue.'
          page: docs/guides/dead-letters.md
      - alert: BusbarDeadLetters
        expr: 'increase(busbar_deliveries_dead_lettered_total[10m]) > 0 or (busbar_deliveries_dead_lettered_total > 0 unless busbar_deliveries_dead_lettered_total == last_over_time(busbar_deliveries_dead_lettered_total[1h] offset 10m))'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Events went to a dead-letter queue.'
          description: 'Fix the cause that `busbar dlq list` shows, then run `busbar dlq redrive`.'
          page: docs/guides/dead-letters.md
      - alert: BusbarKeptLetters
        expr: 'busbar_kept_letters > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Undeliverable events of an account are kept, and count as its stored data.'
          description: 'Fix the cause that `busbar dlq list` shows, then run `busbar dlq redrive` or `busbar dlq purge`.'
          page: docs/guides/dead-letters.md#kept-letters
      - alert: BusbarKeptLettersDeleted
        expr: 'increase(busbar_letters_evicted_total[10m]) > 0 or (busbar_letters_evicted_total > 0 unless busbar_letters_evicted_total == last_over_time(busbar_letters_evicted_total[1h] offset 10m)) or increase(busbar_letters_expired_total[10m]) > 0 or (busbar_letters_expired_total > 0 unless busbar_letters_expired_total == last_over_time(busbar_letters_expired_total[1h] offset 10m))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Kept letters were evicted or have expired, so their events are lost.'
          description: 'The log names the queue. Redrive the others, or raise the retention or the limit that deletes them.'
          page: docs/reference/quotas.md#kept-letters
      - alert: BusbarDeliveriesWait
        expr: '(busbar_deliveries_waiting - busbar_deliveries_paused or busbar_deliveries_waiting) > (busbar_deliveries_waiting offset 10m - busbar_deliveries_paused offset 10m or busbar_deliveries_waiting offset 10m) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A bus''s delivery backlog is growing.'
          description: 'Find the slow or failing target with `busbar top`.'
          page: docs/operations/monitoring.md#see-what-happens-now
      - alert: BusbarReplayFailed
        expr: 'increase(busbar_replays_failed_total[10m]) > 0 or (busbar_replays_failed_total > 0 unless busbar_replays_failed_total == last_over_time(busbar_replays_failed_total[1h] offset 10m))'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'A replay failed.'
          description: 'Check its `StateReason`, and start another replay.'
          page: docs/guides/archives.md#replays
      - alert: BusbarSchedulesLate
        expr: 'busbar_schedule_lag_milliseconds > 60000 and increase(busbar_schedule_occurrences_late_total[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Schedules run more than a minute late.'
          description: 'Check the node''s load and clock. After a restart, it may be catching up.'
          page: docs/guides/schedules.md#missed-times
      - alert: BusbarScheduleRefused
        expr: 'increase(busbar_schedule_occurrences_refused_total[10m]) > 0 or (busbar_schedule_occurrences_refused_total > 0 unless busbar_schedule_occurrences_refused_total == last_over_time(busbar_schedule_occurrences_refused_total[1h] offset 10m))'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'Schedules failed to run.'
          description: 'The log names them and the reason.'
          page: docs/guides/schedules.md
      - alert: BusbarQuotaReached
        expr: 'increase(busbar_quota_refusals_total[10m]) > 0 or (busbar_quota_refusals_total > 0 unless busbar_quota_refusals_total == last_over_time(busbar_quota_refusals_total[1h] offset 10m))'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An account has reached a quota or its fair share.'
          description: 'Contact its owner, or raise the quota.'
          page: docs/reference/quotas.md
      - alert: BusbarAccountFrozen
        expr: 'busbar_accounts_frozen > 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'An account is unavailable while it moves to another cell.'
          description: '`busbar account move` shows the progress, and `--undo` cancels the move.'
          page: docs/operations/load-balancing.md#move-an-account
      - alert: BusbarQueueNotRead
        expr: 'busbar_queue_oldest_age_seconds > 14400'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A queue''s oldest message has waited for hours.'
          description: 'Start its consumers before the messages expire.'
          page: docs/reference/metrics.md#queues
      - alert: BusbarCertificateNotRenewed
        expr: 'busbar_certificate_expires_in_seconds{kind!="revocationList"} < 0.3 * busbar_certificate_lifetime_seconds'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A certificate is past 70% of its lifetime.'
          description: 'Renew it. No restart is needed.'
          page: docs/operations/encryption.md#renew-a-certificate
      - alert: BusbarCertificateExpires
        expr: 'busbar_certificate_expires_in_seconds < 0.1 * busbar_certificate_lifetime_seconds'
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'A certificate or CRL expires soon or has expired.'
          description: 'Replace the file that the labels identify.'
          page: docs/reference/certificates.md#alarms
      - alert: BusbarCertificateUnusable
        expr: 'busbar_certificate_uses_former_files == 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'New certificate files are invalid, so the previous ones remain in use.'
          description: 'Correct the error shown in the log.'
          page: docs/reference/certificates.md#changed-files
      - alert: BusbarCertificateRenewalFails
        expr: 'busbar_certificate_renewal_fails == 1'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A node cannot renew its certificates.'
          description: '`busbar doctor` there has the reason.'
          page: docs/reference/certificates.md#automatic-renewal
      - alert: BusbarNodeNotRenewed
        expr: 'busbar_nodes_enrolled{state="late"} > 0'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'An enrolled node has not renewed its certificates.'
          description: '`busbar doctor` names it. Start it, or revoke it.'
          page: docs/reference/certificates.md#automatic-renewal
      - alert: BusbarEdgeAbsent
        expr: 'busbar_edge_problem{problem="absent"}'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'An edge is not connected.'
          description: 'Check its power and its network. Revoke an edge that is gone for good.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeFull
        expr: 'busbar_edge_problem{problem="full"}'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'An edge refuses events, because it is full.'
          description: '`busbar doctor --edge NAME` says what is full.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeSkewed
        expr: 'busbar_edge_problem{problem="skewed"}'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of an edge differs from that of its cell.'
          description: 'Set the clock, for example with NTP.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeExpiring
        expr: 'busbar_edge_problem{problem="expiring"}'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of an edge expires soon, or has expired.'
          description: 'Bring it online. If it is connected, `busbar doctor --edge NAME` says why it does not renew.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeBehind
        expr: 'busbar_edge_problem{problem="behind"} unless ignoring(problem) busbar_edge_problem{problem="absent"}'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'A connected edge has not applied its template.'
          description: '`busbar doctor` has the reason.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeUnrouted
        expr: 'busbar_edge_problem{problem="unrouted"}'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A target of an edge leads to an account that no cell is known to host.'
          description: '`busbar doctor` names the account. Correct the target.'
          page: docs/operations/edges.md#find-unhealthy-edges
      - alert: BusbarEdgeKeepsLetters
        expr: 'busbar_edge_kept_letters > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'An edge keeps events that it could not deliver.'
          description: 'Run `busbar dlq` on the edge, correct the cause, and redrive them.'
          page: docs/reference/edges.md#kept-letters
      - alert: BusbarEdgeAuthorityExpires
        expr: 'busbar_edge_authority_expires_in_seconds < 30 * 86400'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The edge CA expires within 30 days, or cannot be used.'
          description: '`busbar doctor` has the reason. Renew the CA.'
          page: docs/reference/edges.md#a-new-ca
      - alert: BusbarEdgeCloned
        expr: 'busbar_edges_cloned > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Several machines run as one edge, and only one receives its events.'
          description: '`busbar doctor` names the edge and the addresses. Enroll each machine by itself.'
          page: docs/operations/edges.md#repair-clones
      - alert: BusbarEdgeRevocationLags
        expr: 'busbar_edge_revocations_lagging_cells > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A cell may still accept a revoked edge.'
          description: '`busbar doctor` names the cell and the reason.'
          page: docs/operations/edges.md#list-and-revoke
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
          description: 'Ask the key''s owner whether that is intended.'
          page: docs/operations/encryption.md#monitoring
      - alert: BusbarCiphertextAltered
        expr: 'increase(busbar_encryption_authentication_failures_total[1h]) > 0 or (busbar_encryption_authentication_failures_total > 0 unless busbar_encryption_authentication_failures_total == last_over_time(busbar_encryption_authentication_failures_total[1h] offset 1h))'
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
          summary: 'A member has no leader. If all members report this, the cell is down.'
          description: 'Restore the quorum. `busbar cell status` shows the cause.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellAtRisk
        expr: 'busbar_cell_spare_members <= 0 and busbar_cell_members >= 3'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'One more failure would cost the cell its quorum.'
          description: 'Start the member that `busbar cell status` reports as missing.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellMemberMissing
        expr: 'busbar_cell_member_up == 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A member is unreachable, far behind, or low on disk space.'
          description: 'Start it, free disk space, or replace its machine.'
          page: docs/operations/high-availability.md#replace-a-machine
      - alert: BusbarCellMemberUnfit
        expr: 'busbar_cell_unfit{cause!~"drained|version"} == 1'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'A member is unfit to lead.'
          description: '`busbar cell status` prints the problem and its remedy.'
          page: docs/operations/high-availability.md#fitness-to-lead
      - alert: BusbarCellMemberSlow
        expr: 'busbar_cell_member_missing_entries > busbar_cell_member_missing_entries offset 5m > 1000'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A member''s replication lag is growing.'
          description: 'Check its disk and network.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellUnsteady
        expr: 'increase(busbar_cell_takeovers_total[1h]) > 2'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'The leader changed several times within an hour.'
          description: 'Check the members'' network and disks.'
          page: docs/operations/high-availability.md#when-a-node-fails
      - alert: BusbarCellCheckpointFailed
        expr: 'increase(busbar_cell_checkpoints_total{outcome="failed"}[1h]) > 0 or (busbar_cell_checkpoints_total{outcome="failed"} > 0 unless busbar_cell_checkpoints_total{outcome="failed"} == last_over_time(busbar_cell_checkpoints_total{outcome="failed"}[1h] offset 1h))'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'The leader could not make a checkpoint for a lagging member.'
          description: 'Check the leader''s free disk space, and that member''s log.'
          page: docs/operations/high-availability.md#limits
      - alert: BusbarForwardQueueNearlyFull
        expr: 'busbar_forward_queue_fullest_permille > 800'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The backlog for another cell is near its limit.'
          description: 'Restore the link before `whenFull` applies.'
          page: docs/operations/edges.md#queue-limits
      - alert: BusbarForwardQueueFull
        expr: 'increase(busbar_events_queue_full_total[10m]) > 0 or (busbar_events_queue_full_total > 0 unless busbar_events_queue_full_total == last_over_time(busbar_events_queue_full_total[1h] offset 10m)) or increase(busbar_deliveries_overflowed_total[10m]) > 0 or (busbar_deliveries_overflowed_total > 0 unless busbar_deliveries_overflowed_total == last_over_time(busbar_deliveries_overflowed_total[1h] offset 10m))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'The backlog for another cell is full, so events are refused or evicted.'
          description: 'Restore the link, or raise the limit.'
          page: docs/operations/edges.md#queue-limits
      - alert: BusbarForwardRefused
        expr: 'increase(busbar_forward_failures_total{reason=~"noRoute|untrusted"}[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Events wait for an account that no cell hosts, or that a certificate does not cover.'
          description: '`busbar map` shows the account. Correct the target or the certificate.'
          page: docs/concepts/forwarding.md#retries
      - alert: BusbarUplinkDown
        expr: 'busbar_uplink_up == 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'An edge has lost its uplink to a cell.'
          description: 'Check the edge''s network and log.'
          page: docs/operations/edges.md
      - alert: BusbarEdgeSilent
        expr: 'max_over_time(busbar_uplinks_silent[5m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: 'An edge is connected but unresponsive.'
          description: '`busbar_uplink_silent_seconds` names it. Check its log.'
          page: docs/operations/edges.md#how-other-nodes-see-an-edge
      - alert: BusbarNodeMissing
        expr: 'busbar_membership_present < max_over_time(min_over_time(busbar_membership_present[5m])[1d:1m])'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A node has disappeared from gossip within the last day.'
          description: '`busbar cluster members` names it. Check its process and network.'
          page: docs/reference/gossip.md#alarms
      - alert: BusbarNodeSlow
        expr: 'busbar_membership_local_health > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node responds slowly to gossip.'
          description: 'Check the machine''s load.'
          page: docs/reference/gossip.md
      - alert: BusbarClockWrong
        expr: 'busbar_clock_wrong == 1 or busbar_membership_nodes_ahead_of_clock > 0'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Clocks are skewed between nodes.'
          description: 'Synchronize them with NTP. `busbar_clock_ahead_milliseconds` shows the offsets.'
          page: docs/reference/gossip.md#clocks
      - alert: BusbarKeyRingsDiffer
        expr: 'busbar_membership_unknown_keys > 0 or increase(busbar_membership_dropped_total{reason="unsealed"}[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A node has a different gossip key ring.'
          description: '`busbar cluster members` names it. Install the shared key ring there.'
          page: docs/reference/gossip.md#the-key-ring
      - alert: BusbarSuperseded
        expr: 'busbar_superseded == 1'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'A promoted copy has replaced this cell, which refuses all clients.'
          description: 'Send its clients to the promoted cell, and save its unsent events with `busbar export`.'
          page: docs/operations/disaster-recovery.md#when-the-former-site-returns
      - alert: BusbarOffsiteBehind
        expr: 'busbar_offsite_lag_seconds > 300'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The loss of the site would cost more than five minutes of events.'
          description: '`busbar backup --status` has the reason.'
          page: docs/operations/backup.md#outages-and-gaps
      - alert: BusbarOffsiteFailing
        expr: 'busbar_offsite_failing == 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The offsite backup cannot upload or prune.'
          description: '`busbar backup --status` has the reason.'
          page: docs/operations/backup.md#outages-and-gaps
      - alert: BusbarOffsiteGap
        expr: 'increase(busbar_offsite_gaps_total[1h]) > 0 or (busbar_offsite_gaps_total > 0 unless busbar_offsite_gaps_total == last_over_time(busbar_offsite_gaps_total[1h] offset 1h))'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The offsite backup has a gap, whose times cannot be restored.'
          description: 'If this repeats, the bucket or the link is too slow for the load.'
          page: docs/operations/backup.md#outages-and-gaps
      - alert: BusbarBrokerProblem
        expr: 'busbar_mqtt_problems > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'An MQTT source or destination has a problem.'
          description: '`busbar doctor` has the reason. A broker keeps only a limited backlog.'
          page: docs/guides/mqtt.md#problems
      - alert: BusbarBrokerMessagesDropped
        expr: 'increase(busbar_mqtt_messages_dropped_total[10m]) > 0 or (busbar_mqtt_messages_dropped_total > 0 unless busbar_mqtt_messages_dropped_total == last_over_time(busbar_mqtt_messages_dropped_total[1h] offset 10m))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'Unusable MQTT messages were not dead-lettered.'
          description: '`busbar source show` has the reason. Add or fix the source''s dead-letter queue.'
          page: docs/guides/mqtt.md#unusable-messages
      - alert: BusbarBrokerSessionLost
        expr: 'increase(busbar_mqtt_sessions_lost_total[10m]) > 0 or (busbar_mqtt_sessions_lost_total > 0 unless busbar_mqtt_sessions_lost_total == last_over_time(busbar_mqtt_sessions_lost_total[1h] offset 10m))'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: 'An MQTT broker has lost the session of a source, and its backlog.'
          description: 'Check the broker''s persistence and session expiry.'
          page: docs/guides/mqtt.md#problems
