# Cases for `promtool test rules`.
rule_files: [../../../deploy/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a full disk is reported after a minute, and no longer than it lasts
    interval: 1m
    input_series:
      - {series: 'busbar_store_full{instance="n"}', values: '0 0 1 1 1 0'}
    alert_rule_test:
      - {eval_time: 2m, alertname: BusbarStoreFull}
      - eval_time: 4m
        alertname: BusbarStoreFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: n}
            exp_annotations:
              summary: The disk is full, and the node refuses new data.
              description: >-
                Free disk space, or purge unneeded queues. Consumers still work.
              page: docs/reference/configuration.md#disk-space
      - {eval_time: 5m, alertname: BusbarStoreFull}
  - name: events that wait are reported while they become more, and not while a steady number is under way
    interval: 1m
    input_series:
      - {series: 'busbar_deliveries_waiting{bus="growing"}', values: '0+10x30'}
      - {series: 'busbar_deliveries_waiting{bus="steady"}', values: '50x30'}
      - {series: 'busbar_deliveries_waiting{bus="paused"}', values: '5+10x30'}
      - {series: 'busbar_deliveries_paused{bus="paused"}', values: '0+10x30'}
    promql_expr_test:
      - expr: count by (bus) (ALERTS{alertname="BusbarDeliveriesWait", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{bus="growing"}', value: 1}]
  - name: a certificate of 90 days is reported when 27 days are left
    interval: 1m
    input_series:
      - {series: 'busbar_certificate_expires_in_seconds{kind="own", name="a"}', values: '2340000x100'}
      - {series: 'busbar_certificate_lifetime_seconds{kind="own", name="a"}', values: '7776000x100'}
      - {series: 'busbar_certificate_expires_in_seconds{kind="own", name="b"}', values: '2330000x100'}
      - {series: 'busbar_certificate_lifetime_seconds{kind="own", name="b"}', values: '7776000x100'}
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="BusbarCertificateNotRenewed", alertstate="firing"})
        eval_time: 90m
        exp_samples: [{labels: '{name="b"}', value: 1}]
  - name: a cell of three that has lost a member is at risk, and a lone node is not
    interval: 1m
    input_series:
      - {series: 'busbar_cell_spare_members{cell="three"}', values: '1 0x20'}
      - {series: 'busbar_cell_members{cell="three"}', values: '3x20'}
      - {series: 'busbar_cell_spare_members{cell="two"}', values: '0x20'}
      - {series: 'busbar_cell_members{cell="two"}', values: '2x20'}
    promql_expr_test:
      - expr: count by (cell) (ALERTS{alertname="BusbarCellAtRisk", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{cell="three"}', value: 1}]
  - name: two leaders of a cell that overlap in gossip are no missing node
    interval: 1m
    input_series:
      - {series: 'busbar_membership_present{instance="failover"}', values: '2x9 3 2x30'}
      - {series: 'busbar_membership_present{instance="loss"}', values: '3x9 2x30'}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertname="BusbarNodeMissing", alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{instance="loss"}', value: 1}]
  - name: a first loss, an uplink that was silent for a short time, and a node that was never there are reported
    interval: 1m
    input_series:
      - {series: 'busbar_deliveries_lost_total', values: '0 1x20'}
      - {series: 'busbar_uplinks_silent', values: '0 1 0x20'}
    promql_expr_test:
      - expr: >-
          count by (alertname)
          (ALERTS{alertname=~"BusbarEventsLost|BusbarEdgeSilent|BusbarNodeDown", alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="BusbarEdgeSilent"}', value: 1}
          - {labels: '{alertname="BusbarEventsLost"}', value: 1}
          - {labels: '{alertname="BusbarNodeDown"}', value: 1}
  - name: kept events are not lost, even after their node has stopped, until they are evicted or expire
    interval: 1m
    input_series:
      - {series: 'busbar_kept_letters_enabled{instance="kept"}', values: '1x6 stale'}
      - {series: 'busbar_deliveries_lost_total{instance="kept"}', values: '0 3x5 stale'}
      - {series: 'busbar_deliveries_not_kept_total{instance="kept"}', values: '0x6 stale'}
      - {series: 'busbar_kept_letters{instance="waiting"}', values: '_ 3x10'}
      - {series: 'busbar_kept_letters_enabled{instance="off"}', values: '0x10'}
      - {series: 'busbar_deliveries_not_kept_total{instance="off"}', values: '0 3x10'}
      - {series: 'busbar_letters_evicted_total{instance="evicted"}', values: '0 1x10'}
      - {series: 'busbar_letters_expired_total{instance="expired"}', values: '0 1x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertname=~"BusbarEventsLost|BusbarKept.*", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="BusbarEventsLost", instance="off"}', value: 1}
          - {labels: '{alertname="BusbarKeptLetters", instance="waiting"}', value: 1}
          - {labels: '{alertname="BusbarKeptLettersDeleted", instance="evicted"}', value: 1}
          - {labels: '{alertname="BusbarKeptLettersDeleted", instance="expired"}', value: 1}
  - name: dead letters before the first scrape are reported, and old ones are not, even after failed scrapes
    interval: 1m
    input_series:
      - {series: 'busbar_deliveries_dead_lettered_total{bus="new"}', values: '_x38 3x20'}
      - {series: 'busbar_deliveries_dead_lettered_total{bus="failover"}', values: '1x10 stale _x26 2x20'}
      - {series: 'busbar_deliveries_dead_lettered_total{bus="quiet"}', values: '_x38 0x20'}
      - {series: 'busbar_deliveries_dead_lettered_total{bus="old"}', values: '3x28 stale _x4 3x30'}
    promql_expr_test:
      - expr: count by (bus) (ALERTS{alertname="BusbarDeadLetters", alertstate="firing"})
        eval_time: 41m
        exp_samples: [{labels: '{bus="failover"}', value: 1}, {labels: '{bus="new"}', value: 1}]
      - {expr: 'ALERTS{alertname="BusbarDeadLetters"}', eval_time: 52m, exp_samples: []}
