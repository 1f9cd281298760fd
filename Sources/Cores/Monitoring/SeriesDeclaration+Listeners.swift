import Metrics

/// Listeners and certificates.
extension SeriesDeclaration {
    static let listenerSeries: [SeriesDeclaration] =
        [
            .init(
                "busbar_api_calls_total",
                .counter,
                labels: ["service", "operation", "status", "error"],
                "Completed API calls."
            ),
            .init("busbar_certificate_reloads_total", .counter, "Successful certificate reloads."),
            .init("busbar_certificate_reload_failures_total", .counter, "Failed certificate reloads."),
            .init(
                "busbar_certificate_uses_former_files",
                .gauge,
                "1 while the certificate files on disk are unusable."
            ),
            .init(
                "busbar_certificate_expires_in_seconds",
                .gauge,
                unit: .seconds,
                labels: ["kind", "name"],
                "Time until a certificate expires or a CRL is due."
            ),
            .init(
                "busbar_certificate_lifetime_seconds",
                .gauge,
                unit: .seconds,
                labels: ["kind", "name"],
                "Validity period of a certificate or CRL."
            ),
        ] + listener("busbar") + listener("busbar_peer_listener")

    /// The listener for other nodes has the same series as the others, behind a prefix of its own.
    private static func listener(_ prefix: String) -> [SeriesDeclaration] {
        [
            .init("\(prefix)_connections_total", .counter, "Connections accepted."),
            .init("\(prefix)_connections_open", .gauge, "Connections open."),
            .init("\(prefix)_connections_refused_total", .counter, "Connections refused at the limit."),
            .init("\(prefix)_tls_handshake_failures_total", .counter, "TLS failures."),
            .init("\(prefix)_http_protocol_errors_total", .counter, "HTTP protocol errors."),
            .init("\(prefix)_http_timeouts_total", .counter, "Client timeouts."),
            .init("\(prefix)_http_requests_total", .counter, labels: ["version"], "Requests by protocol."),
            .init(
                "\(prefix)_http_limit_hits_total",
                .counter,
                labels: ["limit"],
                "Limit violations by clients."
            ),
        ]
    }
}
