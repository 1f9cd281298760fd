import EventModel
import TLS

/// The intermediate CA with which a cell issues certificates to edges. Its key is online, so it must be name-constrained.
package struct EdgeAuthority: Sendable {
    package let issuer: CertificateIssuer
    /// The host in the URIs of the edges.
    package let host: String
    package let fingerprint: String
    package let coverage: EdgeCoverage

    /// Reads the files, and checks the CA against the node's own certificate and roots.
    package init(_ settings: NodeConfiguration.Enrollment, peers: CertificateStore, trustDomain: String) throws {
        issuer = try CertificateIssuer(certificateFile: settings.certificate, keyFile: settings.key)
        let (hosts, names) = issuer.certificate.permittedNames
        let own = peers.ownChain.first.flatMap { NodeIdentity($0.identity, trustDomain: trustDomain) }
        let subtrees = [".account.\(trustDomain)", ".organization.\(trustDomain)"]
        guard hosts.count == 1, hosts[0] != trustDomain, hosts[0] != own?.authority,
            NodeIdentity(authority: hosts[0], cell: "c", node: "n")?.isIn(trustDomain: trustDomain) == true,
            !names.isEmpty, names.allSatisfy({ subtrees.contains(where: ".\($0)".hasSuffix) })
        else {
            throw JoinFailure(
                "its name constraints must permit one URI host of its own, such as edges.\(trustDomain), and only DNS names "
                    + "of accounts and organizations; certs/make-edge-authority makes such a CA"
            )
        }
        guard peers.authorities.contains(where: issuer.certificate.isSigned) else {
            throw JoinFailure("it must be signed directly by a certificate in peers.roots")
        }
        (host, fingerprint) = (hosts[0], issuer.certificate.fingerprint)
        coverage = EdgeCoverage(subtrees: names, trustDomain: trustDomain)
    }

    /// An edge is a cell of one node, and both have its name.
    package func identity(of name: String) -> NodeIdentity? { NodeIdentity(authority: host, cell: name, node: name) }
}
