import Metrics

/// Other cells.
extension SeriesDeclaration {
    static let peerSeries: [SeriesDeclaration] = [
        .init(
            "busbar_peer_connections_former_certificate",
            .gauge,
            "Connections to other nodes that were made with a former certificate of this node."
        ),
        .init("busbar_uplinks", .gauge, "Uplinks of edge cells that end here."),
        .init(
            "busbar_uplink_up",
            .gauge,
            labels: ["address"],
            "Whether the node at an address that this edge dials, or the leader of its cell, has an uplink."
        ),
        .init("busbar_tunnels", .gauge, labels: ["role"], "Open tunnels: outbound, inbound or relayed."),
        .init("busbar_tunnels_opened_total", .counter, "Tunnels that this node has opened."),
        .init("busbar_tunnel_failures_total", .counter, labels: ["reason"], "Tunnels that this node could not open."),
        .init("busbar_relay_bytes_total", .counter, unit: .bytes, "Bytes relayed for other cells."),
        .init("busbar_relay_delayed_bytes_total", .counter, unit: .bytes, "Relayed bytes that the rate limit delayed."),
        .init("busbar_relay_refusals_total", .counter, labels: ["reason"], "Tunnels that this node did not relay."),
        .init("busbar_peer_frames_received_total", .counter, "Batches of other nodes."),
        .init("busbar_peer_frames_compressed_total", .counter, "Batches that came compressed."),
        .init("busbar_peer_questions_total", .counter, "Batches that were only asked about."),
        .init("busbar_peer_frames_refused_total", .counter, "Batches refused as a whole."),
        .init("busbar_peer_entries_received_total", .counter, "Events of other nodes."),
        .init(
            "busbar_peer_entries_beyond_rate_total",
            .counter,
            "Events of other nodes that were beyond their account's rate."
        ),
        .init(
            "busbar_peer_verdicts_given_total",
            .counter,
            labels: ["verdict"],
            "Verdicts given to other nodes, by kind."
        ),
        .init("busbar_duplicate_window_ids", .gauge, "Deliveries that are known not to be taken twice."),
        .init("busbar_duplicate_window_bytes", .gauge, unit: .bytes, "Bytes of memory that they take."),
        .init(
            "busbar_duplicate_window_rows_shortened_total",
            .counter,
            "Rows of ids on disk that were removed early, for there were too many."
        ),
        .init(
            "busbar_duplicate_window_shortened_total",
            .counter,
            "Times ids were forgotten early, for there were too many."
        ),
        .init("busbar_forward_events_total", .counter, "Events for other cells."),
        .init("busbar_forward_requests_total", .counter, "Requests made for them."),
        .init("busbar_forward_bytes_total", .counter, unit: .bytes, "Bytes of these requests."),
        .init("busbar_forward_compressed_requests_total", .counter, "Requests that were compressed."),
        .init(
            "busbar_forward_compression_bytes_total",
            .counter,
            unit: .bytes,
            labels: ["side"],
            "Bytes of compressed requests, before and after."
        ),
        .init("busbar_forward_resent_total", .counter, "Requests made again at another node."),
        .init("busbar_forward_split_total", .counter, "Requests that had to be taken apart."),
        .init("busbar_forward_verdicts_total", .counter, labels: ["verdict"], "Verdicts of other cells, by kind."),
        .init("busbar_forward_failures_total", .counter, labels: ["reason"], "Events without a verdict, by reason."),
        .init("busbar_forward_waiting", .gauge, labels: ["cell"], "Events that wait for a request, by cell."),
        .init("busbar_forward_requests_allowed", .gauge, labels: ["cell"], "Requests that may be in flight, by cell."),
        .init("busbar_peer_requests_total", .counter, "Requests to other nodes."),
        .init("busbar_peer_requests_refused_total", .counter, "Requests for which there was no capacity."),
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
            "Open connections that lost their trust, by reason."
        ),
        .init(
            "busbar_clock_ahead_milliseconds",
            .gauge,
            unit: .milliseconds,
            labels: ["node"],
            "How far this node's clock, and every clock that is a second or more away, is ahead of most nodes' clocks."
        ),
        .init(
            "busbar_clock_wrong",
            .gauge,
            labels: ["node"],
            "1 for a node whose clock differs from most nodes' clocks by 10 s or more."
        ),
        .init("busbar_uplinks_silent", .gauge, "Uplinks of edges that do not respond."),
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
            "How full the fullest queue towards another cell is, in thousandths of its limit."
        ),
    ]
}
