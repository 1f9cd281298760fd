import EventModel
import NodeSettings
import SansIO
import TLS

/// Signs the two certificates of a node with the node CA. The caller decides which names the node may have.
package struct NodeCertifier: Sendable {
    package let issuer: CertificateIssuer
    let trustDomain: String
    let roots: [X509Certificate]
    let lifetime: Duration
    /// That of the CA's certificate.
    let fingerprint: String
    /// See ``EdgeSerial/keyID(_:)``.
    let key: String

    private static let maximumHosts: Int = 32

    package init(
        issuer: CertificateIssuer,
        trustDomain: String,
        roots: [X509Certificate],
        lifetime: Duration = .seconds(30 * 86_400)
    ) {
        (self.issuer, self.trustDomain, self.roots, self.lifetime) = (issuer, trustDomain, roots, lifetime)
        (fingerprint, key) = (issuer.certificate.fingerprint, EdgeSerial.keyID(issuer.certificate.publicKeyDER))
    }

    /// Reads the CA that the settings name.
    init(_ settings: NodeConfiguration.Enrollment, roots: [X509Certificate], trustDomain: String) throws {
        guard let files = settings.nodes else { throw JoinFailure("the configuration has no enrollment.nodes") }
        let issuer = try files.load(roots: roots, trustDomain: trustDomain)
        self.init(issuer: issuer, trustDomain: trustDomain, roots: roots, lifetime: settings.lifetime)
    }

    /// The credentials of the first node of a new CA, with an empty revocation list. The keys are private ones, as PEM text.
    package func first(
        cell: String,
        node: String,
        peerKey: String,
        apiKey: String,
        hosts: [String],
        names: [String] = [],
        now: Timestamp
    ) throws -> NodeCredentialSet {
        let identity = try identity(cell: cell, node: node)
        try check(hosts: hosts)
        let leaf = try peer(identity, SigningRequest(key: peerKey), names: names, start: start(at: now), now: now)
        var lists = RevocationSet()
        try lists.sign(adding: [], by: issuer, now: now)
        return NodeCredentialSet(
            peers: EdgeCredentials(
                chain: chain(leaf.pem),
                roots: roots.map(\.pem).joined(),
                revocationLists: lists.inForce.map(\.pem).joined()
            ),
            api: chain(try api(node, SigningRequest(key: apiKey), hosts: hosts, now: now).pem)
        )
    }

    func identity(cell: String, node: String) throws -> NodeIdentity {
        guard let identity = NodeIdentity(authority: trustDomain, cell: cell, node: node) else {
            throw JoinFailure("the names of a cell and a node must be 1 to 64 letters, digits, '-', '_' and '.'")
        }
        return identity
    }

    func chain(_ leaf: String) -> String { leaf + issuer.certificate.pem }

    /// For nodes and clients whose clocks are behind.
    var backdating: Duration { .seconds(min(3_600, lifetime.components.seconds / 20)) }

    /// When a certificate that is issued now begins, in whole seconds like the times of certificates.
    func start(at now: Timestamp) -> Timestamp { Timestamp(milliseconds: now.seconds * 1_000) + (.zero - backdating) }

    /// Refuses wildcards, and the names that stand for accounts, organizations and roles.
    func check(hosts: [String]) throws {
        guard (1...Self.maximumHosts).contains(hosts.count) else {
            throw JoinFailure("a node needs 1 to \(Self.maximumHosts) host names and addresses")
        }
        let reserved = ["account", "organization", "role"].map { ".\($0).\(trustDomain)" }
        for host in hosts where !host.isAddress {
            let labels = host.split(separator: ".", omittingEmptySubsequences: false)
            let isName = labels.allSatisfy { label in
                (1...63).contains(label.count)
                    && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
            }
            guard isName, host.count <= 253, !reserved.contains(where: ".\(host.lowercased())".hasSuffix) else {
                throw JoinFailure("\(host.prefix(64)) is not a host name or an address that a node may have")
            }
        }
    }

    func peer(_ node: NodeIdentity, _ request: SigningRequest, names: [String], start: Timestamp, now: Timestamp) throws
        -> X509Certificate
    {
        try issuer.issue(
            to: request,
            commonName: node.node,
            names: CertificateIdentity(uris: [node.uri], dnsNames: names),
            serial: serial(request, now),
            validity: start...(now + lifetime)
        )
    }

    /// It has no URI and no `clientAuth`, so no node accepts it as that of a peer.
    func api(_ node: String, _ request: SigningRequest, hosts: [String], now: Timestamp) throws -> X509Certificate {
        try issuer.issue(
            to: request,
            commonName: node,
            names: CertificateIdentity(uris: [], dnsNames: hosts.filter { !$0.isAddress }),
            ipAddresses: hosts.filter(\.isAddress),
            usages: [.server],
            serial: serial(request, now),
            validity: start(at: now)...(now + lifetime)
        )
    }

    private func serial(_ request: SigningRequest, _ now: Timestamp) -> [UInt8] {
        EdgeSerial(key: request.keyID, issued: now, lifetime: lifetime).bytes
    }
}

extension SigningRequest {
    var keyID: String { EdgeSerial.keyID(publicKeyDER) }
}

extension X509Certificate {
    var hosts: [String] { identity.dnsNames + ipAddresses }
}
