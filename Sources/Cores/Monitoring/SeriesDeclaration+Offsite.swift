import Metrics

/// The continuous backup, and promotions.
extension SeriesDeclaration {
    static let offsiteSeries: [SeriesDeclaration] = [
        .init(
            "busbar_offsite_lag_seconds",
            .gauge,
            unit: .seconds,
            "How far the offsite backup is behind: what the loss of the site would cost now."
        ),
        .init("busbar_offsite_restorable", .gauge, "1 if the bucket is known to have a backup that can be restored."),
        .init("busbar_offsite_failing", .gauge, "1 while changes or checkpoints cannot be uploaded, or pruning fails."),
        .init("busbar_offsite_gaps_total", .counter, "Times that changes were dropped before their upload."),
        .init("busbar_offsite_checkpoints_total", .counter, "Checkpoints uploaded."),
        .init("busbar_offsite_requests_total", .counter, labels: ["operation"], "Requests to the bucket."),
        .init("busbar_offsite_uploaded_bytes_total", .counter, unit: .bytes, "Bytes uploaded to the bucket."),
        .init("busbar_superseded", .gauge, "1 if a promoted copy has replaced this cell."),
    ]
}
