import Foundation
import NodeSettings
import SansIO
import TLS

/// Makes everything that the first node of an installation needs, in memory.
package enum FirstKit {

    /// `hosts` are the names and addresses of the API. `edgeSubtrees` constrain the edge CA; without any, it permits all.
    package static func make(for node: CellFounding, hosts: [String], edgeSubtrees: [String] = [], now: Timestamp)
        throws -> RecoveryKit
    {
        let root = try authority("root", signedBy: nil, permitted: nil, now: now)
        let signer = try OpenSSLCertificates().authority(certificate: root.certificate, key: root.key)
        let domain = node.trustDomain
        let nodes = try authority("node", signedBy: signer, permitted: .init(uris: [domain], dnsNames: []), now: now)
        let edgeNames = CertificateIdentity(
            uris: ["edges.\(domain)"],
            dnsNames: edgeSubtrees.isEmpty ? ["account.\(domain)", "organization.\(domain)"] : edgeSubtrees
        )
        let edges = try authority("edge", signedBy: signer, permitted: edgeNames, now: now)
        let (peerKey, apiKey) = (try SigningRequest.makeKey(), try SigningRequest.makeKey())
        let issued = try Signer(
            .node,
            key: OpenSSLCertificates().authority(certificate: nodes.certificate, key: nodes.key),
            roots: [signer.certificate],
            trustDomain: domain,

            lifetime: node.enrollment?.certificateSeconds.map { .seconds($0) } ?? .seconds(30 * 86_400),
            certificates: OpenSSLCertificates()
        ).first(
            cell: node.cell,
            node: node.node,
            peerKey: peerKey,
            apiKey: apiKey,
            hosts: Set(hosts + [node.gossip.host]).sorted(),
            now: now
        )
        let secrets = try (node.secretFiles + [node.inData("gossip.keys")]).map {
            ($0, try SealingKey.generate() + "\n")
        }
        let tracked =
            secrets + [
                (node.beside("node-ca.pem"), nodes.certificate), (node.beside("node-ca.key"), nodes.key),
                (node.beside("edge-ca.pem"), edges.certificate), (node.beside("edge-ca.key"), edges.key),
                (node.layout.roots, issued.peers.roots),
            ]
        let renewable = [
            (node.layout.key, peerKey), (node.layout.certificate, issued.peers.chain), (node.beside("api.key"), apiKey),
            (node.inData("api.pem"), issued.api ?? ""), (node.inData("revocations.pem"), issued.peers.revocationLists),
        ]
        let files: [RecoveryKit.File] =
            tracked.map { .init($0, Data($1.utf8)) } + renewable.map { .init($0, Data($1.utf8), isTracked: false) }
            + [.init(node.beside("ca.pem"), Data(root.certificate.utf8), isPublic: true, isTracked: false)]
        // With the names in it, the configuration differs whenever the options of two runs do.
        let scope = edgeSubtrees.isEmpty ? "" : ", with an edge CA for \(edgeSubtrees.joined(separator: ", "))"
        let text = "# Written by `busbar init` for \(hosts.joined(separator: ", "))\(scope).\n" + node.configuration
        var kit = RecoveryKit(
            cell: node.cell,
            node: node.node,
            now: now,
            data: node.layout.data,
            configuration: .init(node.layout.configuration, Data(text.utf8)),
            files: files
        )
        kit.authority = root
        return kit
    }

    private static func authority(
        _ kind: String,
        signedBy signer: (any AuthorityKey)?,
        permitted: CertificateIdentity?,
        now: Timestamp
    ) throws -> RecoveryKit.Authority {
        let made: NewAuthority = try NewAuthority.make(
            kind,
            signedBy: signer,
            permitted: permitted,
            certificates: OpenSSLCertificates(),
            now: now
        ) {
            UInt64.random(in: .min ... .max)
        }
        return RecoveryKit.Authority(certificate: made.certificate, key: made.key)
    }
}
