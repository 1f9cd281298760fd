import Metrics

/// Gossip.
extension SeriesDeclaration {
    static let membershipSeries: [SeriesDeclaration] = [
        .init("busbar_gossip_datagrams_total", .counter, labels: ["direction"], "Gossip datagrams."),
        .init(
            "busbar_gossip_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["direction"],
            "Size of gossip datagrams."
        ),
        .init(
            "busbar_gossip_socket_drops_total",
            .counter,
            labels: ["reason"],
            "Dropped gossip datagrams, by reason."
        ),
        .init("busbar_gossip_socket_reopenings_total", .counter, "Recoveries from socket failures."),
        .init(
            "busbar_membership_dropped_total",
            .counter,
            labels: ["reason"],
            "Rejected datagrams and announcements, by reason."
        ),
        .init("busbar_membership_probes_total", .counter, labels: ["step"], "Gossip probes, by step."),
        .init("busbar_membership_suspicions_total", .counter, labels: ["step"], "Suspicions, by step."),
        .init("busbar_membership_claims_total", .counter, labels: ["outcome"], "Signed node announcements."),
        .init("busbar_membership_syncs_total", .counter, labels: ["step"], "Full-state syncs."),
        .init("busbar_membership_leaf_words_total", .counter, labels: ["outcome"], "Discarded edge announcements."),
        .init("busbar_membership_account_lists_total", .counter, labels: ["step"], "Account list transfers."),
        .init("busbar_membership_contested_total", .counter, "Accounts claimed by a second cell, including moves."),
        .init("busbar_membership_chains_total", .counter, labels: ["step"], "Peer certificate chains."),
        .init("busbar_membership_deaths_total", .counter, "Nodes declared dead."),
        .init("busbar_membership_gossip_rounds_total", .counter, "Rounds of gossip."),
        .init("busbar_membership_items_skipped_total", .counter, "Skipped gossip items of unknown type."),
        .init("busbar_membership_late_wakeups_total", .counter, "Process stalls."),
        .init("busbar_membership_present", .gauge, "Nodes alive or suspected, this one included."),
        .init("busbar_membership_leaves", .gauge, "Known edges, which gossip calls leaves."),
        .init(
            "busbar_membership_nodes_ahead_of_clock",
            .gauge,
            "Nodes refused recently because their timestamps are over 12 hours ahead of this node's clock."
        ),
        .init("busbar_membership_local_health", .gauge, "Lifeguard's local health score; 0 is healthy."),
        .init("busbar_membership_accounts", .gauge, "Accounts known through gossip."),
        .init("busbar_membership_account_lists_missing", .gauge, "Account lists not yet fetched."),
        .init(
            "busbar_membership_unknown_keys",
            .gauge,
            "Addresses that used an unknown gossip key in the last minute."
        ),
    ]
}
