import Cluster
import Membership
import NodeCluster
import Router
import SansIO
import TLS
import Transport

extension MetricsPage {
    mutating func add(_ cluster: ClusterNode) {
        add(cluster.links.counters, open: cluster.links.openConnections)
        single(
            "busbar_peer_connections_former_certificate",
            cluster.links.formerConnections
        )
        add(cluster.economies.completing(cluster.forwarder.statistics), cluster.forwarder.cells)
        single("busbar_uplinks", cluster.uplinks.nodes.count)
        add(cluster.economies)
        add(ClusterSigns(of: cluster, waiting: cluster.router.eventsWaitingForOtherCells))
        add(cluster.tunnels)
        let dialled = cluster.dialled
        if !dialled.isEmpty {
            family("busbar_uplink_up")
            for uplink in dialled {
                sample("busbar_uplink_up", [("address", uplink.address.endpoint.description)], uplink.isUp ? 1 : 0)
            }
        }
        add(cluster.certificates.status.counters)
        guard let gossip = cluster.gossip else { return }
        add(gossip.socket.counters)
        add(gossip.driver.counters)
        single("busbar_membership_present", gossip.driver.presentCount)
        single("busbar_membership_leaves", gossip.driver.edgeCount)
        single(
            "busbar_membership_nodes_ahead_of_clock",
            gossip.driver.nodesAheadOfClock
        )
        single(
            "busbar_membership_local_health",
            gossip.driver.localHealth
        )
        single("busbar_membership_accounts", gossip.driver.directory.accountCount)
        single(
            "busbar_membership_account_lists_missing",
            gossip.driver.missingAccountLists
        )
    }

    private mutating func add(_ economies: UplinkEconomies) {
        family("busbar_uplink_bytes_total")
        sample("busbar_uplink_bytes_total", [("direction", "sent")], economies.total(\.sentBytes))
        sample("busbar_uplink_bytes_total", [("direction", "received")], economies.total(\.receivedBytes))
        single("busbar_uplink_context_bytes", economies.accepted.contextBytes + economies.dialled.contextBytes)
    }

    mutating func addBytes(of links: [PeerLinks]) {
        let counts = links.map(\.socketBytes)
        family("busbar_peer_link_bytes_total")
        sample("busbar_peer_link_bytes_total", [("direction", "sent")], counts.reduce(UInt64(0)) { $0 + $1.sent })
        sample(
            "busbar_peer_link_bytes_total",
            [("direction", "received")],
            counts.reduce(UInt64(0)) { $0 + $1.received }
        )
    }

    mutating func add(_ statistics: PeerStatistics) {
        single("busbar_peer_frames_received_total", statistics.frames)
        let compressed = statistics.compressedFrames
        single("busbar_peer_frames_compressed_total", compressed)
        single("busbar_peer_questions_total", statistics.questions)
        single("busbar_peer_frames_refused_total", statistics.refusedFrames)
        single("busbar_peer_entries_received_total", statistics.entries)
        single(
            "busbar_peer_entries_beyond_rate_total",
            statistics.beyondRate
        )
        family("busbar_peer_verdicts_given_total")
        for (kind, count) in statistics.verdicts.sorted(by: { $0.key < $1.key }) {
            sample("busbar_peer_verdicts_given_total", [("verdict", kind)], count)
        }
        single("busbar_duplicate_window_ids", statistics.windowIDs)
        single("busbar_duplicate_window_bytes", statistics.windowBytes)
        single(
            "busbar_duplicate_window_rows_shortened_total",
            statistics.windowRowsShortened
        )
        single(
            "busbar_duplicate_window_shortened_total",
            statistics.windowShortened
        )
    }

    private mutating func add(_ statistics: ForwarderStatistics, _ cells: [Cluster.CellStatus]) {
        single("busbar_forward_events_total", statistics.events)
        single("busbar_forward_requests_total", statistics.requests)
        single("busbar_forward_bytes_total", statistics.bytes)
        single("busbar_forward_shared_bytes_total", statistics.sharedBytes)
        let compressed = statistics.compressedRequests
        single("busbar_forward_compressed_requests_total", compressed)
        family("busbar_forward_compression_bytes_total")
        let sides = [("before", statistics.bytesBeforeCompression), ("after", statistics.bytesAfterCompression)]
        for (side, bytes) in sides { sample("busbar_forward_compression_bytes_total", [("side", side)], bytes) }
        single("busbar_forward_resent_total", statistics.resent)
        single("busbar_forward_split_total", statistics.split)
        family("busbar_forward_verdicts_total")
        for (kind, count) in statistics.verdicts.sorted(by: { $0.key < $1.key }) {
            sample("busbar_forward_verdicts_total", [("verdict", kind)], count)
        }
        family("busbar_forward_failures_total")
        for (code, count) in statistics.failures.sorted(by: { $0.key < $1.key }) {
            sample("busbar_forward_failures_total", [("reason", code)], count)
        }
        family("busbar_forward_waiting")
        for cell in cells { sample("busbar_forward_waiting", [("cell", cell.cell.description)], cell.waiting) }
        family("busbar_forward_requests_allowed")
        for cell in cells {
            sample("busbar_forward_requests_allowed", [("cell", cell.cell.description)], cell.allowedRequests)
        }
    }

    mutating func add(_ counters: PeerLinkCounters, open: Int) {
        single("busbar_peer_requests_total", counters.requests)
        single("busbar_peer_requests_refused_total", counters.refusals)
        single("busbar_peer_connections_open", open)
        family("busbar_peer_connections_total")
        for (step, count) in [
            ("attempted", counters.connectionAttempts), ("opened", counters.connectionsOpened),
            ("failed", counters.connectionFailures), ("ended", counters.connectionsEnded),
            ("leaving", counters.goAways), ("new_certificate_refused", counters.certificateRefusals),
        ] {
            sample("busbar_peer_connections_total", [("step", step)], count)
        }
    }

    private mutating func add(_ counters: TLSCounters) {
        family("busbar_peer_handshakes_total")
        sample("busbar_peer_handshakes_total", [("kind", "full")], counters.fullHandshakes)
        sample("busbar_peer_handshakes_total", [("kind", "resumed")], counters.resumedHandshakes)
        sample("busbar_peer_handshakes_total", [("kind", "resumption_refused")], counters.resumptionsRefused)
        family("busbar_peer_handshake_failures_total")
        for (code, count) in counters.failures.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            sample("busbar_peer_handshake_failures_total", [("reason", code.rawValue)], count)
        }
        family("busbar_peer_revalidation_failures_total")
        for (code, count) in counters.revalidationFailures.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            sample("busbar_peer_revalidation_failures_total", [("reason", code.rawValue)], count)
        }
    }
}
