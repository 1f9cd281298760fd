import EventModel
import SansIO

/// The part of the control plane that an enrolled node runs in every role, or an enrolled edge. Production and the simulator both
/// build it here. Belongs to the shard.
package final class MemberControl {
    package let renewal: CertificateRenewal

    package init(
        own: NodeIdentity,
        trustDomain: String,
        role: AuthorityKind,
        registrar: Registrar,
        issuer: IssuanceSettings?,
        ports: TrustPorts,
        files: any CredentialFilesPort,
        links: RenewalLinks
    ) {
        let credentials: OwnCredentials = OwnCredentials(
            own: own,
            trustDomain: trustDomain,
            issuer: role == .node ? issuer : nil,
            files: files,
            ports: ports
        )
        renewal = CertificateRenewal(role, credentials, registrar: registrar, links: links, ports: ports)
    }

    package func start() { renewal.start() }

    /// It closes no links.
    package func stop() { renewal.stop() }
}
