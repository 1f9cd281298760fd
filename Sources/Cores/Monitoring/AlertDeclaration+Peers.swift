/// The members of a cell, and other cells.
extension AlertDeclaration {
    static let cellAlerts: [AlertDeclaration] = [
        .init(
            "BusbarCellWithoutActive",
            .critical,
            when: "busbar_cell_has_active == 0",
            for: "30s",
            "A member has no leader. If all members report this, the cell is down.",
            "Restore the quorum. `busbar cell status` shows the cause.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellAtRisk",
            .warning,
            when: "busbar_cell_spare_members <= 0 and busbar_cell_members >= 3",
            for: "5m",
            "One more failure would cost the cell its quorum.",
            "Start the member that `busbar cell status` reports as missing.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellMemberMissing",
            .warning,
            when: "busbar_cell_member_up == 0",
            for: "10m",
            "A member is unreachable, far behind, or low on disk space.",
            "Start it, free disk space, or replace its machine.",
            page: "operations/high-availability.md#replace-a-machine"
        ),
        .init(
            "BusbarCellMemberUnfit",
            .warning,
            when: #"busbar_cell_unfit{cause!~"drained|version"} == 1"#,
            for: "2m",
            "A member is unfit to lead.",
            "`busbar cell status` prints the problem and its remedy.",
            page: "operations/high-availability.md#fitness-to-lead"
        ),
        .init(
            "BusbarCellMemberSlow",
            .warning,
            when: "busbar_cell_member_missing_entries > busbar_cell_member_missing_entries offset 5m > 1000",
            for: "5m",
            "A member's replication lag is growing.",
            "Check its disk and network.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellUnsteady",
            .warning,
            when: "increase(busbar_cell_takeovers_total[1h]) > 2",
            for: "0m",
            "The leader changed several times within an hour.",
            "Check the members' network and disks.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellCheckpointFailed",
            .warning,
            when: rise(of: #"busbar_cell_checkpoints_total{outcome="failed"}"#, in: "1h"),
            for: "0m",
            "The leader could not make a checkpoint for a lagging member.",
            "Check the leader's free disk space, and that member's log.",
            page: "operations/high-availability.md#limits"
        ),
    ]

    static let peerAlerts: [AlertDeclaration] = [
        .init(
            "BusbarForwardQueueNearlyFull",
            .warning,
            when: "busbar_forward_queue_fullest_permille > 800",
            for: "5m",
            "The backlog for another cell is near its limit.",
            "Restore the link before `whenFull` applies.",
            page: "operations/edges.md#queue-limits"
        ),
        .init(
            "BusbarForwardQueueFull",
            .critical,
            when:
                rise(of: "busbar_events_queue_full_total") + " or " + rise(of: "busbar_deliveries_overflowed_total"),
            for: "0m",
            "The backlog for another cell is full, so events are refused or evicted.",
            "Restore the link, or raise the limit.",
            page: "operations/edges.md#queue-limits"
        ),
        .init(
            "BusbarForwardRefused",
            .warning,
            when: #"increase(busbar_forward_failures_total{reason=~"noRoute|untrusted"}[10m]) > 0"#,
            for: "5m",
            "Events wait for an account that no cell hosts, or that a certificate does not cover.",
            "`busbar map` shows the account. Correct the target or the certificate.",
            page: "concepts/forwarding.md#retries"
        ),
        .init(
            "BusbarUplinkDown",
            .warning,
            when: "busbar_uplink_up == 0",
            for: "10m",
            "An edge has lost its uplink to a cell.",
            "Check the edge's network and log.",
            page: "operations/edges.md"
        ),
        .init(
            "BusbarEdgeSilent",
            .warning,
            when: "max_over_time(busbar_uplinks_silent[5m]) > 0",
            for: "0m",
            "An edge is connected but unresponsive.",
            "`busbar_uplink_silent_seconds` names it. Check its log.",
            page: "operations/edges.md#how-other-nodes-see-an-edge"
        ),
        .init(
            "BusbarNodeMissing",
            .warning,
            // After a failover, both leaders are present until the former one is found dead.
            when: "busbar_membership_present < max_over_time(min_over_time(busbar_membership_present[5m])[1d:1m])",
            for: "10m",
            "A node has disappeared from gossip within the last day.",
            "`busbar cluster members` names it. Check its process and network.",
            page: "reference/gossip.md#alarms"
        ),
        .init(
            "BusbarNodeSlow",
            .warning,
            when: "busbar_membership_local_health > 0",
            for: "10m",
            "The node responds slowly to gossip.",
            "Check the machine's load.",
            page: "reference/gossip.md"
        ),
        .init(
            "BusbarClockWrong",
            .warning,
            when: "busbar_clock_wrong == 1 or busbar_membership_nodes_ahead_of_clock > 0",
            for: "2m",
            "Clocks are skewed between nodes.",
            "Synchronize them with NTP. `busbar_clock_ahead_milliseconds` shows the offsets.",
            page: "reference/gossip.md#clocks"
        ),
        .init(
            "BusbarKeyRingsDiffer",
            .warning,
            when:
                #"busbar_membership_unknown_keys > 0 or increase(busbar_membership_dropped_total{reason="unsealed"}[10m]) > 0"#,
            for: "5m",
            "A node has a different gossip key ring.",
            "`busbar cluster members` names it. Install the shared key ring there.",
            page: "reference/gossip.md#the-key-ring"
        ),
    ]
}
