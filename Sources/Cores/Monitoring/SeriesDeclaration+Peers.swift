import Metrics

/// Other cells.
extension SeriesDeclaration {
    static let peerSeries: [SeriesDeclaration] = [
        .init(
            "busbar_peer_connections_former_certificate",
            .gauge,
            "Peer connections still using this node's previous certificate."
        ),
        .init("busbar_uplinks", .gauge, "Open uplinks from edges."),
        .init(
            "busbar_uplink_up",
            .gauge,
            labels: ["address"],
            "1 while this edge has an uplink to the seed or its cell's leader."
        ),
        .init("busbar_tunnels", .gauge, labels: ["role"], "Open tunnels: outbound, inbound or relayed."),
        .init("busbar_tunnels_opened_total", .counter, "Tunnels that this node has opened."),
        .init("busbar_tunnel_failures_total", .counter, labels: ["reason"], "Tunnels that this node could not open."),
        .init("busbar_relay_bytes_total", .counter, unit: .bytes, "Bytes relayed for other cells."),
        .init("busbar_relay_delayed_bytes_total", .counter, unit: .bytes, "Relayed bytes that the rate limit delayed."),
        .init("busbar_relay_refusals_total", .counter, labels: ["reason"], "Tunnels that this node did not relay."),
        .init("busbar_peer_frames_received_total", .counter, "Batches received from peers."),
        .init("busbar_peer_frames_compressed_total", .counter, "Compressed batches received."),
        .init("busbar_peer_questions_total", .counter, "Policy queries and calls from other cells."),
        .init("busbar_peer_frames_refused_total", .counter, "Batches refused as a whole."),
        .init("busbar_peer_entries_received_total", .counter, "Events received from peers."),
        .init(
            "busbar_peer_entries_beyond_rate_total",
            .counter,
            "Events from peers that exceeded their account's rate limit."
        ),
        .init(
            "busbar_peer_verdicts_given_total",
            .counter,
            labels: ["verdict"],
            "Verdicts given to other nodes, by kind."
        ),
        .init("busbar_duplicate_window_ids", .gauge, "Delivery ids in the duplicate window."),
        .init("busbar_duplicate_window_bytes", .gauge, unit: .bytes, "Memory used by the duplicate window."),
        .init(
            "busbar_duplicate_window_rows_shortened_total",
            .counter,
            "Rows of delivery ids evicted early from disk."
        ),
        .init(
            "busbar_duplicate_window_shortened_total",
            .counter,
            "Early evictions of delivery ids from memory."
        ),
        .init("busbar_forward_events_total", .counter, "Events for other cells."),
        .init("busbar_forward_requests_total", .counter, "Forwarding requests."),
        .init("busbar_forward_bytes_total", .counter, unit: .bytes, "Size of forwarding requests."),
        .init(
            "busbar_forward_shared_bytes_total",
            .counter,
            unit: .bytes,
            "Bytes that requests have saved by carrying a body once."
        ),
        .init("busbar_forward_compressed_requests_total", .counter, "Requests that were compressed."),
        .init(
            "busbar_forward_compression_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["side"],
            "Bytes of compressed requests, before and after."
        ),
        .init("busbar_forward_resent_total", .counter, "Requests resent to another node or uplink."),
        .init("busbar_forward_split_total", .counter, "Batches split into single events."),
        .init("busbar_forward_verdicts_total", .counter, labels: ["verdict"], "Verdicts of other cells, by kind."),
        .init("busbar_forward_failures_total", .counter, labels: ["reason"], "Events without a verdict, by reason."),
        .init("busbar_forward_waiting", .gauge, labels: ["cell"], "Events waiting to be sent, by cell."),
        .init("busbar_forward_requests_allowed", .gauge, labels: ["cell"], "Concurrency limit, by cell."),
        .init("busbar_peer_requests_total", .counter, "Requests to other nodes."),
        .init("busbar_peer_requests_refused_total", .counter, "Peer requests refused by local backpressure."),
        .init("busbar_peer_connections_open", .gauge, "Connections to other nodes."),
        .init("busbar_peer_connections_total", .counter, labels: ["step"], "Connections to other nodes, by step."),
        .init("busbar_peer_handshakes_total", .counter, labels: ["kind"], "TLS handshakes with other nodes."),
        .init(
            "busbar_peer_handshake_failures_total",
            .counter,
            labels: ["reason"],
            "Handshakes that failed, by reason."
        ),
        .init(
            "busbar_peer_revalidation_failures_total",
            .counter,
            labels: ["reason"],
            "Open connections whose certificate is no longer trusted, by reason."
        ),
        .init(
            "busbar_clock_ahead_milliseconds",
            .gauge,
            unit: .milliseconds,
            labels: ["node"],
            "Clock offset from the majority, for this node and those off by a second or more."
        ),
        .init(
            "busbar_clock_wrong",
            .gauge,
            labels: ["node"],
            "1 for a node whose clock differs from the majority's clocks by 10 s or more."
        ),
        .init(
            "busbar_uplink_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["direction"],
            "Size of the messages on uplinks, after compression."
        ),
        .init("busbar_uplink_context_bytes", .gauge, unit: .bytes, "Memory of the uplinks' compression contexts."),
        .init(
            "busbar_peer_link_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["direction"],
            "TCP payload of the connections that this node opens to other cells."
        ),
        .init("busbar_uplinks_silent", .gauge, "Unresponsive uplinks."),
        .init(
            "busbar_uplink_silent_seconds",
            .gauge,
            unit: .seconds,
            labels: ["node"],
            "How long an edge has not responded over its uplink."
        ),
        .init(
            "busbar_uplink_silent_waiting",
            .gauge,
            labels: ["node"],
            "Events that wait for an edge that does not respond."
        ),
        .init(
            "busbar_forward_queue_fullest_permille",
            .gauge,
            "Usage of the fullest forwarding queue, in thousandths of its limit."
        ),
    ]
}
