import Metrics

/// Gateways, and the cells that they relay to.
extension SeriesDeclaration {
    static let gatewaySeries: [SeriesDeclaration] = [
        .init("busbar_gateway_relayed_total", .counter, "Requests to which a hosting cell has responded."),
        .init(
            "busbar_gateway_failures_total",
            .counter,
            labels: ["reason"],
            "Requests that the gateway failed itself."
        ),
        .init("busbar_gateway_requests_open", .gauge, "Requests that await a response, including held ones."),
        .init("busbar_gateway_requests_held", .gauge, "Requests that wait for a route, a leader or the end of a move."),
        .init("busbar_gateway_memory_bytes", .gauge, "The part of gateway.memoryMegabytes in use."),
        .init("busbar_gateway_channels", .gauge, "Cells to which the gateway has a channel."),
        .init("busbar_gateway_key_proofs_total", .counter, labels: ["result"], "Proofs of cells for legacy keys."),
        .init("busbar_gateway_key_list_fetches_total", .counter, "Times that a cell was asked for its legacy keys."),
        .init("busbar_gateway_requests_received_total", .counter, "Requests that gateways have relayed to this cell."),
        .init("busbar_gateway_rejections_total", .counter, "Attempts of nodes that may not relay to this cell."),
    ]
}
