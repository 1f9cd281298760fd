/// The members of a cell, and other cells.
extension AlertDeclaration {
    static let cellAlerts: [AlertDeclaration] = [
        .init(
            "BusbarCellWithoutActive",
            .critical,
            when: "busbar_cell_has_active == 0",
            for: "30s",
            "A member of a cell reaches no leader. If all members say so, the cell does not serve.",
            "A quorum of the members must run and reach each other. `busbar cell status` has the reason.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellAtRisk",
            .warning,
            when: "busbar_cell_spare_members <= 0 and busbar_cell_members >= 3",
            for: "5m",
            "The cell stops when one more node fails.",
            "`busbar cell status` names the node that is missing. Start it.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellMemberMissing",
            .warning,
            when: "busbar_cell_member_up == 0",
            for: "10m",
            "The node in the label `member` does not respond, is far behind, or has too little free space on its disk.",
            "Start it, or free disk space. If its machine will not come back, replace it.",
            page: "operations/high-availability.md#replace-a-machine"
        ),
        .init(
            "BusbarCellMemberUnfit",
            .warning,
            when: #"busbar_cell_unfit{cause!~"drained|version"} == 1"#,
            for: "2m",
            "The node is unfit to lead its cell, for the reason in the label `cause`.",
            "`busbar cell status` prints the problem and its remedy.",
            page: "operations/high-availability.md#fitness-to-lead"
        ),
        .init(
            "BusbarCellMemberSlow",
            .warning,
            when: "busbar_cell_member_missing_entries > busbar_cell_member_missing_entries offset 5m > 1000",
            for: "5m",
            "The node in the label `member` falls behind the others.",
            "Look at its disk and its network.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellUnsteady",
            .warning,
            when: "increase(busbar_cell_takeovers_total[1h]) > 2",
            for: "0m",
            "The leader of a cell has changed several times in an hour.",
            "The members lose each other. Look at the network, and at the disks of the members.",
            page: "operations/high-availability.md#when-a-node-fails"
        ),
        .init(
            "BusbarCellCheckpointFailed",
            .warning,
            when: #"increase(busbar_cell_checkpoints_total{outcome="failed"}[1h]) > 0"#,
            for: "0m",
            "A member of a cell cannot be brought up to date.",
            "The log of that member has the reason, such as a full disk.",
            page: "operations/high-availability.md#limits"
        ),
    ]

    static let peerAlerts: [AlertDeclaration] = [
        .init(
            "BusbarForwardQueueNearlyFull",
            .warning,
            when: "busbar_forward_queue_fullest_permille > 800",
            for: "5m",
            "A queue towards another cell is nearly full.",
            "Find out why the other cell cannot be reached. When the queue is full, `whenFull` applies.",
            page: "operations/edges.md#queue-limits"
        ),
        .init(
            "BusbarForwardQueueFull",
            .critical,
            when:
                "increase(busbar_events_queue_full_total[10m]) > 0 or increase(busbar_deliveries_overflowed_total[10m]) > 0",
            for: "0m",
            "A full queue towards another cell refuses events, or removes them.",
            "Bring the other cell back, or allow a longer queue.",
            page: "operations/edges.md#queue-limits"
        ),
        .init(
            "BusbarForwardRefused",
            .warning,
            when: #"increase(busbar_forward_failures_total{reason=~"noRoute|untrusted"}[10m]) > 0"#,
            for: "5m",
            "Events wait for an account that no cell hosts, or that a certificate does not cover.",
            "`busbar map` shows the account. Correct the target of the rule, or the certificate.",
            page: "concepts/forwarding.md#retries"
        ),
        .init(
            "BusbarUplinkDown",
            .warning,
            when: "busbar_uplink_up == 0",
            for: "10m",
            "An edge has no connection to the cell of the node in the label `address`, and gets no events from it.",
            "Check the network of the edge. The log of the edge has the reason.",
            page: "operations/edges.md"
        ),
        .init(
            "BusbarEdgeSilent",
            .warning,
            when: "max_over_time(busbar_uplinks_silent[5m]) > 0",
            for: "0m",
            "An edge is connected and does not respond.",
            "`busbar_uplink_silent_seconds` names it. Look at its log.",
            page: "operations/edges.md#how-other-nodes-see-an-edge"
        ),
        .init(
            "BusbarNodeMissing",
            .warning,
            // After a failover, both leaders are present until the former one is found dead.
            when: "busbar_membership_present < max_over_time(min_over_time(busbar_membership_present[5m])[1d:1m])",
            for: "10m",
            "The node sees fewer nodes than it did in the last day.",
            "`busbar cluster members` names the missing one. Start it, or check its network.",
            page: "operations/gossip.md#alarms"
        ),
        .init(
            "BusbarNodeSlow",
            .warning,
            when: "busbar_membership_local_health > 0",
            for: "10m",
            "The node itself is slow, and responds to other nodes late.",
            "Look at the load of its machine.",
            page: "operations/gossip.md"
        ),
        .init(
            "BusbarClockWrong",
            .warning,
            when: "busbar_clock_wrong == 1 or busbar_membership_nodes_ahead_of_clock > 0",
            for: "2m",
            "A clock is wrong: that of the node in the label `node`, or that of a node far ahead of this one.",
            "Set the clock, for example with NTP. `busbar_clock_ahead_milliseconds` has the distance.",
            page: "operations/gossip.md#clocks"
        ),
        .init(
            "BusbarKeyRingsDiffer",
            .warning,
            when:
                #"busbar_membership_unknown_keys > 0 or increase(busbar_membership_dropped_total{reason="unsealed"}[10m]) > 0"#,
            for: "5m",
            "A node uses another key ring.",
            "`busbar cluster members` names it. Give it the key ring of the others.",
            page: "operations/gossip.md#the-key-ring"
        ),
    ]
}
