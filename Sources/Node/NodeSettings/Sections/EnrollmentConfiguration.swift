import EventModel
import Replication
import SansIO
import TLS
import Trust
import Yams

extension NodeConfiguration {
    /// How a cell issues certificates to edges, and perhaps to nodes.
    package struct Enrollment: Sendable {
        /// For edges without a valid certificate. It shows the node's certificate for peers.
        package var listener: Listener
        /// The PEM files of the edge CA.
        package var certificate: String
        package var key: String
        /// What that CA permitted when the configuration was read.
        package var coverage: EdgeCoverage = EdgeCoverage()
        /// Where the CAs are that have replaced those of the files.
        package var secrets: RotatedSecrets?
        /// Nil unless this is the issuing cell.
        package var nodes: NodeAuthority?
        /// Where edges reach the listener of a member, if not at its advertised host with this node's port.
        package var addresses: [String: NodeEndpoint] = [:]
        package var lifetime: Duration = .seconds(30 * 86_400)
        /// How long after its expiry a certificate is still renewed.
        package var grace: Duration = .seconds(90 * 86_400)

        package static let maximumGraceDays: Int = EdgeSerial.maximumGraceDays
    }

    package typealias Registrar = Trust.Registrar
}

/// Reads `enrollment` and `enrolledBy`.
enum EnrollmentReader {
    /// `configuration` must already have the cluster.
    static func read(_ root: ConfigurationReader, into configuration: inout NodeConfiguration) {
        checkRegistrar(root, configuration)
        guard let reader = root.nested("enrollment") else { return }
        let peers = configuration.cluster?.peers
        let host = reader.host("host") ?? peers?.listener?.host ?? "127.0.0.1"
        let port = reader.integer("port", in: 1...65_535)
        if port == nil { reader.miss("port") }
        let (certificate, key) = (reader.file("certificate", isRequired: true), reader.file("key", isRequired: true))
        let seconds = reader.integer("certificateSeconds", in: 6...(366 * 86_400))
        let days = reader.integer("graceDays", in: 0...NodeConfiguration.Enrollment.maximumGraceDays)
        let addresses = addresses(reader, configuration)
        let nodes = reader.nested("nodes").flatMap(nodeAuthority)
        reader.finish()
        guard let cluster = configuration.cluster, let listener = peers?.listener else {
            return reader.note("needs a peer listener, which the edges dial", unless: ["peers", "trustDomain"])
        }
        if peers?.advertiseHost == nil, ["0.0.0.0", "::"].contains(listener.host) {
            reader.note("needs peers.advertiseHost: edges cannot dial \(listener.host)", unless: ["peers"])
        }
        guard let port, let certificate, let key else { return }
        reader.warnOfReaders(key, key: "key")
        var enrollment = NodeConfiguration.Enrollment(
            listener: .init(host: host, port: port),
            certificate: certificate,
            key: key,
            nodes: nodes,
            addresses: addresses
        )
        enrollment.secrets = configuration.secrets
        if let seconds { enrollment.lifetime = .seconds(seconds) }
        if let days { enrollment.grace = .seconds(days * 86_400) }
        configuration.cluster?.enrollment = enrollment
        // Unusable files of peers are reported there.
        guard let store = try? CertificateStore(files: cluster.peers.certificateFiles) else { return }
        do {
            let authority = try enrollment.signer(.edge, peers: store, trustDomain: cluster.trustDomain)
            configuration.cluster?.enrollment?.coverage = authority.coverage
        } catch {
            reader.obstruct("cannot be used: \(error)", key: "certificate")
        }
        do {
            if nodes != nil { _ = try enrollment.signer(.node, peers: store, trustDomain: cluster.trustDomain) }
        } catch {
            reader.obstruct("cannot be used: \(error)", key: "nodes")
        }
    }

    private static func nodeAuthority(_ reader: ConfigurationReader) -> NodeConfiguration.NodeAuthority? {
        let (certificate, key) = (reader.file("certificate", isRequired: true), reader.file("key", isRequired: true))
        reader.finish()
        guard let certificate, let key else { return nil }
        reader.warnOfReaders(key, key: "key")
        return NodeConfiguration.NodeAuthority(certificate: certificate, key: key)
    }

    /// Checks `peers.enrolledBy` against the other sections.
    private static func checkRegistrar(_ root: ConfigurationReader, _ node: NodeConfiguration) {
        guard let cluster = node.cluster, let registrar = cluster.peers.registrar else { return }
        let isIssuing = registrar.cell == "\(cluster.trustDomain)/\(node.cell)"
        let hasAuthority = root.value("enrollment")?.mapping?["nodes"] != nil
        let problem: String? =
            if cluster.uplink?.registrar != nil {
                "excludes uplink.enrolledBy"
            } else if cluster.peers.revocationLists.isEmpty || cluster.peers.key == cluster.peers.certificate {
                "needs a file each for certificate, key, roots and revocationLists"
            } else if isIssuing != hasAuthority {
                isIssuing
                    ? "names this cell, which needs enrollment.nodes"
                    : "names another cell, but this one has enrollment.nodes"
            } else {
                nil
            }
        if let problem { root.note("enrolledBy \(problem)", key: "peers", unless: ["peers.revocationLists"]) }
    }

    private static func addresses(_ reader: ConfigurationReader, _ node: NodeConfiguration) -> [String: NodeEndpoint] {
        let members = node.cellMembers?.members.map(\.name) ?? [node.node]
        return reader.texts("addresses").reduce(into: [:]) { addresses, entry in
            addresses[entry.key] = reader.nested("addresses")?.endpoint(entry.key)
            if !members.contains(entry.key) {
                reader.warn("names \(entry.key), which is not a member", key: "addresses")
            }
        }
    }

    static func registrar(_ reader: ConfigurationReader) -> NodeConfiguration.Registrar? {
        let (cell, addresses) = (reader.string("cell"), reader.endpoints("addresses"))
        reader.finish()
        if addresses.isEmpty { reader.miss("addresses", "needs at least one entry") }
        guard let cell, case let parts = cell.split(separator: "/").map(String.init), parts.count == 2,
            NodeIdentity(authority: parts[0], cell: parts[1], node: "n") != nil
        else {
            reader.miss("cell", "must be like example.com/hub")
            return nil
        }
        return NodeConfiguration.Registrar(cell: cell, addresses: addresses)
    }
}
