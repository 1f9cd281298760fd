import Metrics

/// Gossip.
extension SeriesDeclaration {
    static let membershipSeries: [SeriesDeclaration] = [
        .init("busbar_gossip_datagrams_total", .counter, labels: ["direction"], "Datagrams of the gossip socket."),
        .init(
            "busbar_gossip_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["direction"],
            "Bytes of the gossip socket."
        ),
        .init(
            "busbar_gossip_socket_drops_total",
            .counter,
            labels: ["reason"],
            "Datagrams that the socket did not carry, by reason."
        ),
        .init("busbar_gossip_socket_reopenings_total", .counter, "Times the socket failed."),
        .init(
            "busbar_membership_dropped_total",
            .counter,
            labels: ["reason"],
            "Datagrams and claims not believed, by reason."
        ),
        .init("busbar_membership_probes_total", .counter, labels: ["step"], "Probes, by what became of them."),
        .init("busbar_membership_suspicions_total", .counter, labels: ["step"], "Suspicions, by step."),
        .init("busbar_membership_claims_total", .counter, labels: ["outcome"], "Claims of nodes about themselves."),
        .init("busbar_membership_syncs_total", .counter, labels: ["step"], "Full-state syncs."),
        .init("busbar_membership_leaf_words_total", .counter, labels: ["outcome"], "Words about edges, and edges."),
        .init("busbar_membership_account_lists_total", .counter, labels: ["step"], "Long lists of accounts."),
        .init("busbar_membership_contested_total", .counter, "Accounts that came to be claimed by a second cell."),
        .init("busbar_membership_chains_total", .counter, labels: ["step"], "Certificate chains of others."),
        .init("busbar_membership_deaths_total", .counter, "Nodes declared dead."),
        .init("busbar_membership_gossip_rounds_total", .counter, "Rounds of gossip."),
        .init("busbar_membership_items_skipped_total", .counter, "Items of unknown kinds."),
        .init("busbar_membership_late_wakeups_total", .counter, "Times this node stood still."),
        .init("busbar_membership_present", .gauge, "Nodes alive or suspected, this one included."),
        .init("busbar_membership_leaves", .gauge, "Edge nodes that are known."),
        .init(
            "busbar_membership_nodes_ahead_of_clock",
            .gauge,
            "Nodes refused recently because their timestamps are over 12 hours ahead of this node's clock."
        ),
        .init("busbar_membership_local_health", .gauge, "How slow this node itself seems; 0 is well."),
        .init("busbar_membership_accounts", .gauge, "Accounts that some cell hosts."),
        .init("busbar_membership_account_lists_missing", .gauge, "Long lists of accounts that are named and not here."),
        .init(
            "busbar_membership_unknown_keys",
            .gauge,
            "Addresses that send gossip under a key that the ring does not have."
        ),
    ]
}
