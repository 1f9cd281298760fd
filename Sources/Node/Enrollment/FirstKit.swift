import Foundation
import Gateway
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
        let authorities: [RecoveryKit.File] = [
            .init(node.beside("node-ca.pem"), Data(nodes.certificate.utf8)),
            .init(node.beside("node-ca.key"), Data(nodes.key.utf8)),
            .init(node.beside("edge-ca.pem"), Data(edges.certificate.utf8)),
            .init(node.beside("edge-ca.key"), Data(edges.key.utf8)),
        ]
        let issuer: Signer = try nodeSigner(nodes, root: root, of: node)
        let files: [RecoveryKit.File] = try Self.files(
            of: node,
            hosts: hosts,
            issuer,
            root,
            adding: authorities,
            now: now
        )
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

    /// Makes the files of a further cell of the group. `first` is the node whose `kit` it is, and that kit opens both cells.
    package static func make(
        for node: CellFounding,
        configuration: String,
        hosts: [String],
        beside first: CellFounding,
        kit: RecoveryKit,
        now: Timestamp
    ) throws -> RecoveryKit {
        func content(_ path: String) throws -> Data {
            guard let file = kit.files.first(where: { $0.path == path }) else {
                throw RecoveryKit.Failure("the kit lacks \(path)")
            }
            return file.content
        }
        guard let root = kit.authority else { throw RecoveryKit.Failure("the kit lacks the root CA") }
        let nodes: RecoveryKit.Authority = RecoveryKit.Authority(
            certificate: String(decoding: try content(first.beside("node-ca.pem")), as: UTF8.self),
            key: String(decoding: try content(first.beside("node-ca.key")), as: UTF8.self)
        )
        let issuer: Signer = try nodeSigner(nodes, root: root, of: first)
        var files: [RecoveryKit.File] = try Self.files(of: node, hosts: hosts, issuer, root, adding: [], now: now)
        for name in ["gossip.keys", "revocations.pem"] {
            for index in files.indices where files[index].path == node.inData(name) {
                files[index].content = try content(first.inData(name))
            }
        }
        let text: String = "# Written by `busbar init` for the group of \(first.cell).\n" + configuration
        var own: RecoveryKit = RecoveryKit(
            cell: node.cell,
            node: node.node,
            now: now,
            data: node.layout.data,
            configuration: .init(node.layout.configuration, Data(text.utf8)),
            files: files
        )
        own.secret = kit.secret
        own.written = kit.written
        return own
    }

    private static func nodeSigner(_ nodes: RecoveryKit.Authority, root: RecoveryKit.Authority, of issuer: CellFounding)
        throws -> Signer
    {
        try Signer(
            .node,
            key: OpenSSLCertificates().authority(certificate: nodes.certificate, key: nodes.key),
            roots: [OpenSSLCertificates().authority(certificate: root.certificate, key: root.key).certificate],
            trustDomain: issuer.trustDomain,
            lifetime: issuer.enrollment?.certificateSeconds.map { .seconds($0) } ?? .seconds(30 * 86_400),
            certificates: OpenSSLCertificates()
        )
    }

    /// The secrets, keys and certificates of a node. The issuing cell adopts it, and its grant as a gateway, at its first renewal.
    private static func files(
        of node: CellFounding,
        hosts: [String],
        _ issuer: Signer,
        _ root: RecoveryKit.Authority,
        adding authorities: [RecoveryKit.File],
        now: Timestamp
    ) throws -> [RecoveryKit.File] {
        let peerKey: String = try SigningRequest.makeKey()
        let apiKey: String = try SigningRequest.makeKey()
        let issued: NodeCredentialSet = try issuer.first(
            cell: node.cell,
            node: node.node,
            peerKey: peerKey,
            apiKey: apiKey,
            hosts: Set(hosts + [node.gossip.host]).sorted(),
            names: node.group == nil ? [] : [GatewayProtocol.certificateName(trustDomain: node.trustDomain)],
            now: now
        )
        let secrets: [RecoveryKit.File] = try (node.secretFiles + [node.inData("gossip.keys")]).map {
            .init($0, Data((try SealingKey.generate() + "\n").utf8))
        }
        func renewable(_ path: String, _ text: String) -> RecoveryKit.File {
            .init(path, Data(text.utf8), isTracked: false)
        }
        let own: [RecoveryKit.File] = [
            .init(node.layout.roots, Data(issued.peers.roots.utf8)), renewable(node.layout.key, peerKey),
            renewable(node.layout.certificate, issued.peers.chain), renewable(node.beside("api.key"), apiKey),
            renewable(node.inData("api.pem"), issued.api ?? ""),
            renewable(node.inData("revocations.pem"), issued.peers.revocationLists),
            .init(node.beside("ca.pem"), Data(root.certificate.utf8), isPublic: true, isTracked: false),
        ]
        return secrets + authorities + own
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
