import Metrics

/// The memory of the node.
extension SeriesDeclaration {
    static let memorySeries: [SeriesDeclaration] = [
        .init("busbar_memory_limit_bytes", .gauge, unit: .bytes, "The memory that the node may use."),
        .init(
            "busbar_memory_reserved_bytes",
            .gauge,
            unit: .bytes,
            labels: ["use"],
            "Memory that all accounts have reserved."
        ),
        .init(
            "busbar_memory_reservable_bytes",
            .gauge,
            unit: .bytes,
            labels: ["use"],
            "Memory that all accounts may reserve."
        ),
        .init("busbar_memory_waiting", .gauge, "Receives and batches that wait for memory."),
        .init("busbar_memory_short", .gauge, "1 while the node refuses new work because it is near its memory limit."),
        .init("busbar_memory_shortages_total", .counter, "Times that the node came near its memory limit."),
    ]
}
