import SansIO
import TLS
import Transport

extension MetricsPage {
    /// The validity of all certificates of the node, for peers and API listeners. Certificates with the same name, such as an
    /// old and a new authority, make one sample with the earliest end.
    package mutating func add(_ statuses: [CertificateStatus], now: Timestamp) {
        var earliest: [[String]: CertificateValidity] = [:]
        for item in statuses.flatMap(\.validities) {
            let labels = ["\(item.kind)", item.name]
            if let other = earliest[labels], other.notAfter <= item.notAfter { continue }
            earliest[labels] = item
        }
        let sorted = earliest.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        func add(_ name: String, _ time: (CertificateValidity) -> Duration) {
            family(name)
            for (labels, item) in sorted {
                sample(name, [("kind", labels[0]), ("name", labels[1])], time(item).milliseconds / 1_000)
            }
        }
        add("busbar_certificate_expires_in_seconds") { $0.notAfter - now }
        add("busbar_certificate_lifetime_seconds") { $0.notAfter - $0.notBefore }
        single(
            "busbar_certificate_reloads_total",
            statuses.reduce(0) { $0 + $1.reloads }
        )
        single(
            "busbar_certificate_reload_failures_total",
            statuses.reduce(0) { $0 + $1.reloadFailures }
        )
        single(
            "busbar_certificate_uses_former_files",
            statuses.contains(where: \.usesFormerFiles) ? 1 : 0
        )
        guard let renewal = statuses.compactMap(\.renewal).first else { return }
        single("busbar_certificate_renewals_total", renewal.renewals)
        single("busbar_certificate_renewal_fails", renewal.problem == nil ? 0 : 1)
    }
}
