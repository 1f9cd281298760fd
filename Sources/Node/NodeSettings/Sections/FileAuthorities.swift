import SansIO
import TLS

/// Reads the CAs that `enrollment` names.
struct FileAuthorities: AuthorityPort {
    let enrollment: NodeConfiguration.Enrollment

    func load(_ kind: AuthorityKind) throws -> HeldAuthority {
        guard let configured = try enrollment.configured(kind == .edge ? .edgeAuthority : .nodeAuthority) else {
            throw JoinFailure("the configuration has no enrollment.nodes")
        }
        let held: HeldSecrets = try enrollment.secrets?.load() ?? HeldSecrets()
        return try held.authority(for: configured, certificates: OpenSSLCertificates())
    }
}

extension NodeConfiguration.Enrollment {
    package var issuerSettings: IssuanceSettings {
        var settings: IssuanceSettings = IssuanceSettings(
            authorities: FileAuthorities(enrollment: self),
            issuesNodes: nodes != nil,
            listener: NodeEndpoint(host: listener.host, port: UInt16(clamping: listener.port))
        )
        settings.addresses = addresses
        settings.lifetime = lifetime
        settings.grace = grace
        settings.coverage = coverage
        return settings
    }

    /// Reads a CA, and checks it against a node's certificate and roots.
    package func signer(_ kind: AuthorityKind, peers: CertificateStore, trustDomain: String) throws -> Signer {
        try Signer(
            loading: kind,
            issuerSettings,
            trustDomain: trustDomain,
            trust: NodeTrustStore(peers),
            certificates: OpenSSLCertificates()
        )
    }
}
