import Metrics

/// Event source mappings and pipes.
extension SeriesDeclaration {
    static let pollerSeries: [SeriesDeclaration] = [
        .init("busbar_pollers", .gauge, labels: ["kind", "state"], "Event source mappings and pipes."),
        .init(
            "busbar_poller_messages_total",
            .counter,
            labels: ["kind", "outcome"],
            "Messages processed by mappings and pipes."
        ),
        .init("busbar_poller_source_errors_total", .counter, labels: ["kind"], "Failed calls to source queues."),
    ]
}
