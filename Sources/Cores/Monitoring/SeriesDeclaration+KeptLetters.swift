import Metrics

extension SeriesDeclaration {
    static let keptLetterSeries: [SeriesDeclaration] = [
        .init("busbar_kept_letters_enabled", .gauge, "1 if the cell keeps new letters."),
        .init("busbar_kept_letters", .gauge, labels: ["account"], "Kept letters."),
        .init("busbar_kept_letters_bytes", .gauge, unit: .bytes, labels: ["account"], "Size of the kept letters."),
        .init(
            "busbar_kept_letters_oldest_age_seconds",
            .gauge,
            unit: .seconds,
            labels: ["account"],
            "Time since the oldest letter was kept."
        ),
        .init("busbar_letters_kept_total", .counter, "Deliveries and MQTT messages that became kept letters."),
        .init("busbar_letters_evicted_total", .counter, "Kept letters deleted to stay within a limit."),
        .init("busbar_letters_expired_total", .counter, "Kept letters deleted at the end of their retention."),
        .init("busbar_deliveries_not_kept_total", .counter, "Dropped and expired deliveries that were not kept."),
    ]
}
