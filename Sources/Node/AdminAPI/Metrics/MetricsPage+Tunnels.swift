import Cluster
import PeerProtocol

extension MetricsPage {
    mutating func add(_ tunnels: TunnelNode) {
        family("busbar_tunnels")
        sample("busbar_tunnels", [("role", "outbound")], tunnels.outbound.count)
        sample("busbar_tunnels", [("role", "inbound")], tunnels.inboundCount)
        sample("busbar_tunnels", [("role", "relayed")], tunnels.relay.count)
        single("busbar_tunnels_opened_total", tunnels.openedCount)
        family("busbar_tunnel_failures_total")
        for code in TunnelEnd.Code.allCases {
            sample("busbar_tunnel_failures_total", [("reason", "\(code)")], tunnels.failures[code] ?? 0)
        }
        single("busbar_relay_bytes_total", tunnels.relay.bytes)
        single("busbar_relay_delayed_bytes_total", tunnels.relay.delayedBytes)
        family("busbar_relay_refusals_total")
        for code in TunnelEnd.Code.allCases {
            sample("busbar_relay_refusals_total", [("reason", "\(code)")], tunnels.relay.refusals[code] ?? 0)
        }
    }
}
