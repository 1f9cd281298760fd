import Gateway
import NodeCluster

extension MetricsPage {
    mutating func add(_ gateway: NodeGateway) {
        single("busbar_gateway_requests_received_total", gateway.host.statistics.requests)
        single("busbar_gateway_rejections_total", gateway.host.statistics.rejections)
        if let statistics: GatewayStatistics = gateway.entrance?.driver.statistics { add(statistics) }
    }

    /// What a standby has relayed to its leader and, if it is a gateway, to other cells.
    package mutating func addStandby(relayedCalls: UInt64, gateway: GatewayStatistics?) {
        single("busbar_cell_relayed_total", relayedCalls)
        if let gateway { add(gateway) }
    }

    private mutating func add(_ statistics: GatewayStatistics) {
        single("busbar_gateway_relayed_total", statistics.relayed)
        family("busbar_gateway_failures_total")
        for failure in GatewayFailure.allCases {
            sample("busbar_gateway_failures_total", [("reason", failure.rawValue)], statistics.failures[failure] ?? 0)
        }
        single("busbar_gateway_requests_open", statistics.openRequests)
        single("busbar_gateway_requests_held", statistics.heldRequests)
        single("busbar_gateway_memory_bytes", statistics.usedBytes)
        single("busbar_gateway_channels", statistics.channels)
        family("busbar_gateway_key_proofs_total")
        sample("busbar_gateway_key_proofs_total", [("result", "accepted")], statistics.acceptedProofs)
        sample("busbar_gateway_key_proofs_total", [("result", "rejected")], statistics.rejectedProofs)
        single("busbar_gateway_key_list_fetches_total", statistics.keyListFetches)
    }
}
