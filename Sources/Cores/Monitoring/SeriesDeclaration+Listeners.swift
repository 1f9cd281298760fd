import Metrics

/// Listeners and certificates.
extension SeriesDeclaration {
    static let listenerSeries: [SeriesDeclaration] =
        [
            .init(
                "busbar_api_calls_total",
                .counter,
                labels: ["service", "operation", "status", "error"],
                "API calls answered."
            ),
            .init("busbar_certificate_reloads_total", .counter, "Times changed files came into use."),
            .init("busbar_certificate_reload_failures_total", .counter, "Times changed files were not usable."),
            .init("busbar_certificate_uses_former_files", .gauge, "1 while files on disk are not usable."),
            .init(
                "busbar_certificate_expires_in_seconds",
                .gauge,
                unit: .seconds,
                labels: ["kind", "name"],
                "Until the end of validity; of a list, until the next."
            ),
            .init(
                "busbar_certificate_lifetime_seconds",
                .gauge,
                unit: .seconds,
                labels: ["kind", "name"],
                "The whole time of validity."
            ),
        ] + listener("busbar") + listener("busbar_peer_listener")

    /// The listener for other nodes has the same series as the others, behind a prefix of its own.
    private static func listener(_ prefix: String) -> [SeriesDeclaration] {
        [
            .init("\(prefix)_connections_total", .counter, "Connections accepted."),
            .init("\(prefix)_connections_open", .gauge, "Connections open."),
            .init("\(prefix)_connections_refused_total", .counter, "Over the limit."),
            .init("\(prefix)_tls_handshake_failures_total", .counter, "TLS failures."),
            .init("\(prefix)_http_protocol_errors_total", .counter, "Protocol errors."),
            .init("\(prefix)_http_timeouts_total", .counter, "Deadlines missed."),
            .init("\(prefix)_http_requests_total", .counter, labels: ["version"], "Requests by protocol."),
            .init(
                "\(prefix)_http_limit_hits_total",
                .counter,
                labels: ["limit"],
                "Times that clients ran into each limit."
            ),
        ]
    }
}
