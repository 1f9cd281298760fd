import EventModel
import SansIO

/// Signs certificates with the node CA or the edge CA. The caller decides which names they may have.
package struct Signer: Sendable {
    package let kind: AuthorityKind
    package let key: any AuthorityKey
    package let roots: [Certificate]
    package let trustDomain: String
    package let lifetime: Duration
    /// The accounts that the CA's name constraints permit to edges.
    package let coverage: EdgeCoverage
    let certificates: any CertificatePort
    var former: [any AuthorityKey] = []
    /// What everybody gets, without a chain.
    var common: EdgeCredentials
    /// What an edge that is up to date reports; see ``digest(of:lists:)``.
    private(set) var trust: String = ""
    /// The same without the lists, which change often.
    private(set) var anchors: String = ""
    /// Whether the node's own certificate has moved to a newer root than the one that has signed the CA.
    package private(set) var isUnderFormerRoot: Bool = false

    static let longestBackdating: Duration = .seconds(3_600)
    /// As in a handshake.
    static let toleratedSkew: Duration = .seconds(60)
    /// See ``latestStart(at:)``.
    static let longestLead: Duration = .seconds(3)
    private static let maximumHosts: Int = 32

    /// Trusts the caller that the CA fits its kind.
    package init(
        _ kind: AuthorityKind,
        key: any AuthorityKey,
        roots: [Certificate],
        trustDomain: String,
        lifetime: Duration = .seconds(30 * 86_400),
        certificates: any CertificatePort
    ) {
        precondition(lifetime >= .seconds(3), "serial numbers count thirds of the lifetime")
        self.kind = kind
        self.key = key
        self.roots = roots
        self.trustDomain = trustDomain
        self.lifetime = lifetime
        self.certificates = certificates
        coverage = EdgeCoverage(subtrees: key.certificate.permitted.dnsNames, trustDomain: trustDomain)
        common = EdgeCredentials(chain: "", roots: roots.map(\.pem).joined(), revocationLists: "")
    }

    /// Reads a CA, and checks it against the node's present certificate and roots. It must not run on the shard.
    package init(
        loading kind: AuthorityKind,
        _ settings: IssuanceSettings,
        trustDomain: String,
        trust store: any TrustStorePort,
        certificates: any CertificatePort
    ) throws {
        let held: HeldAuthority = try settings.authorities.load(kind)
        let own: Certificate = held.key.certificate
        let chain: [Certificate] = store.ownChain
        let lists: [CRL] = store.lists
        self.init(
            kind,
            key: held.key,
            roots: store.roots,
            trustDomain: trustDomain,
            lifetime: settings.lifetime,
            certificates: certificates
        )
        try checkConstraints(
            ownHost: chain.first.flatMap { NodeIdentity($0.identity, trustDomain: trustDomain) }?.authority
        )
        let signing: [Certificate] = roots.filter { certificates.isSigned(own, by: $0) }
        guard !signing.isEmpty else { throw JoinFailure("it must be signed directly by a certificate in peers.roots") }
        former = held.former
        trust = Self.digest(of: [own] + roots, lists: lists)
        anchors = Self.digest(of: [own] + roots, lists: [])
        let present: [Certificate] = roots.filter { root in
            chain.last.map { certificates.isSigned($0, by: root) } == true
        }
        isUnderFormerRoot =
            !present.contains(where: signing.contains)
            && signing.contains { root in present.contains { root.notBefore <= $0.notBefore } }
        // Nodes get the lists of the intermediate CAs from the relay, which has the later ones.
        common.revocationLists = lists.filter { list in
            kind == .edge || roots.contains { certificates.isSigned(list, by: $0) }
        }.map(\.pem).joined()
    }

    /// The key of a CA is online, so it must be name-constrained. Nodes pass on only the lists of such a CA.
    private func checkConstraints(ownHost: String?) throws {
        let hosts: [String] = key.certificate.permitted.uris
        let names: [String] = key.certificate.permitted.dnsNames
        guard kind == .edge else {
            if hosts == [trustDomain] { return }
            throw JoinFailure("its name constraints must permit the URI host \(trustDomain), and no other")
        }
        let subtrees: [String] = [".account.\(trustDomain)", ".organization.\(trustDomain)"]
        guard hosts.count == 1, hosts[0] != trustDomain, hosts[0] != ownHost,
            NodeIdentity(authority: hosts[0], cell: "c", node: "n")?.isIn(trustDomain: trustDomain) == true,
            !names.isEmpty, names.allSatisfy({ subtrees.contains(where: ".\($0)".hasSuffix) })
        else {
            throw JoinFailure(
                "its name constraints must permit one URI host of its own, such as edges.\(trustDomain), and only DNS names "
                    + "of accounts and organizations; certs/make-edge-authority makes such a CA"
            )
        }
    }

    /// That of the CA's certificate.
    package var fingerprint: String { key.certificate.fingerprint }

    /// The host in the URIs that it issues.
    package var host: String { kind == .edge ? key.certificate.permitted.uris.first ?? "" : trustDomain }

    /// An edge is a cell of one node, and both have its name.
    package func identity(cell: String, node: String) throws -> NodeIdentity {
        guard kind == .node || cell == node, let identity = NodeIdentity(authority: host, cell: cell, node: node) else {
            throw JoinFailure("the names of a cell and a node must be 1 to 64 letters, digits, '-', '_' and '.'")
        }
        return identity
    }

    package func chain(_ leaf: String) -> String { leaf + key.certificate.pem }

    func hasIssued(_ leaf: Certificate) -> Bool { certificates.isSigned(leaf, by: key.certificate) }

    func leaf(_ issued: IssuedCertificate) throws -> Certificate {
        try certificates.certificates(in: issued.pem, name: "a stored certificate")[0]
    }

    /// For nodes and clients whose clocks are behind.
    var backdating: Duration { min(Self.longestBackdating, .seconds(lifetime.components.seconds / 20)) }

    /// When a certificate that is issued now begins, in whole seconds like the times of certificates.
    func start(at now: Timestamp) -> Timestamp { Timestamp(milliseconds: now.seconds * 1_000) + (.zero - backdating) }

    /// The latest start of a certificate that is issued now. One that follows a cutoff of the same second begins after
    /// ``start(at:)``, and waits if it would begin after this. So this time covers all certificates so far without knowing them.
    func latestStart(at now: Timestamp) -> Timestamp { start(at: now) + min(backdating, Self.longestLead) }

    /// After a third of the lifetime, well before any alarm, and at once if the clock was ahead at the issue. A new certificate
    /// of the CA needs new ones below it, even with the same key: nodes notice a changed chain only by its leaf.
    func due(_ latest: IssuedCertificate, now: Timestamp) -> Timestamp {
        guard latest.authority == fingerprint, latest.start <= now.milliseconds + 60_000 else { return now }
        let issued: Int64 = latest.start + backdating.milliseconds
        return Timestamp(milliseconds: issued + min(latest.end - issued, lifetime.milliseconds) / 3)
    }

    /// Refuses wildcards, and the names that stand for accounts, organizations and roles.
    package func check(hosts: [String]) throws {
        guard (1...Self.maximumHosts).contains(hosts.count) else {
            throw JoinFailure("a node needs 1 to \(Self.maximumHosts) host names and addresses")
        }
        let reserved: [String] = ["account", "organization", "role"].map { ".\($0).\(trustDomain)" }
        for host in hosts where !host.isAddress {
            let isName: Bool = host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
                (1...63).contains(label.count)
                    && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
            }
            guard isName, host.count <= 253, !reserved.contains(where: ".\(host.lowercased())".hasSuffix) else {
                throw JoinFailure("\(host.prefix(64)) is not a host name or an address that a node may have")
            }
        }
    }

    /// The certificate for peers. An account in a range of the CA gets its name below that range.
    func peer(_ node: NodeIdentity, _ request: CertificateRequest, names: [String], start: Timestamp, now: Timestamp)
        throws -> Certificate
    {
        guard start <= now + lifetime else {
            throw JoinFailure("the certificate would begin after its end; check the clock")
        }
        let ranged: [String] =
            coverage.ranges.isEmpty ? names : names.map { Enrollee.account(in: $0).flatMap(coverage.rangeName) ?? $0 }
        let draft: LeafDraft = LeafDraft(
            commonName: node.node,
            names: CertificateIdentity(uris: [node.uri], dnsNames: ranged),
            serial: EdgeSerial(key: request.keyID, issued: now, lifetime: lifetime).bytes,
            validity: start...(now + lifetime)
        )
        return try key.issue(draft, to: request)
    }

    /// The certificate for listeners. It has no URI and no `clientAuth`, so no node accepts it as that of a peer.
    package func api(_ node: String, _ request: CertificateRequest, hosts: [String], now: Timestamp) throws
        -> Certificate
    {
        let draft: LeafDraft = LeafDraft(
            commonName: node,
            names: CertificateIdentity(uris: [], dnsNames: hosts.filter { !$0.isAddress }),
            ipAddresses: hosts.filter(\.isAddress),
            isForServersOnly: true,
            serial: EdgeSerial(key: request.keyID, issued: now, lifetime: lifetime).bytes,
            validity: start(at: now)...(now + lifetime)
        )
        return try key.issue(draft, to: request)
    }

    /// The credentials of a node that no leader can enroll, with an empty revocation list. The keys are private ones, as PEM text.
    package func first(
        cell: String,
        node: String,
        peerKey: String,
        apiKey: String,
        hosts: [String],
        names: [String] = [],
        now: Timestamp
    ) throws -> NodeCredentialSet {
        let identity: NodeIdentity = try identity(cell: cell, node: node)
        try check(hosts: hosts)
        let request: CertificateRequest = try certificates.request(forKey: peerKey)
        let leaf: Certificate = try peer(identity, request, names: names, start: start(at: now), now: now)
        var lists: RevocationSet = RevocationSet(using: certificates)
        try lists.sign(adding: [], by: key, now: now)
        return NodeCredentialSet(
            peers: EdgeCredentials(
                chain: chain(leaf.pem),
                roots: common.roots,
                revocationLists: lists.inForce.map(\.pem).joined()
            ),
            api: chain(try api(node, certificates.request(forKey: apiKey), hosts: hosts, now: now).pem)
        )
    }

    func credentials(for record: Enrollee) -> NodeCredentialSet {
        var credentials: NodeCredentialSet = NodeCredentialSet(peers: common, api: record.api.map { chain($0.pem) })
        credentials.peers.chain = chain(record.peer.pem)
        return credentials
    }

    /// Whether an edge has the present roots and CA; nil if it is revoked, or has not told yet.
    package func trust(of record: Enrollee) -> EdgeTrust? {
        guard record.revoked == nil else { return nil }
        return isUnderFormerRoot ? .outdated : record.anchors.map { $0 == anchors ? .current : .outdated }
    }

    /// Whether all valid certificates of an edge are from this CA. `lists` are the revocation lists in force.
    ///
    /// A record does not name the CAs of its earlier certificates, so all that rotations have replaced must be void.
    func canRevokeAll(of record: Enrollee, lists: [CRL], now: Timestamp) throws -> Bool {
        let latest: Certificate = try leaf(record.peer)
        let isOwn: Bool = hasIssued(latest)
        if (isOwn ? record.formerAuthorityUntil ?? 0 : record.peer.end) < now.milliseconds { return true }
        let replaced: [Certificate] = former.map(\.certificate)
        let isKnown: Bool = replaced.contains { isOwn || certificates.isSigned(latest, by: $0) }
        return isKnown && replaced.allSatisfy { isVoid($0, lists: lists) }
    }

    /// Whether the root of a CA has revoked it, or is no longer trusted.
    private func isVoid(_ authority: Certificate, lists: [CRL]) -> Bool {
        roots.filter { certificates.isSigned(authority, by: $0) }.allSatisfy { root in
            lists.contains {
                certificates.isSigned($0, by: root) && certificates.serials(of: $0).contains(authority.serial)
            }
        }
    }

    /// What an edge reports of its CA, roots and list files.
    package static func trust(in store: any TrustStorePort) -> String {
        digest(of: store.ownChain.dropFirst() + store.roots, lists: store.ownLists)
    }

    private static func digest(of authorities: [Certificate], lists: [CRL]) -> String {
        let parts: [String] =
            authorities.map(\.fingerprint)
            + lists.map { "\($0.id) \($0.number) \($0.thisUpdate.seconds) \($0.pem.utf8.count)" }
        return String(JoinToken.digest(Set(parts).sorted().joined()).prefix(32))
    }
}

/// Whether an edge has the present roots and edge CA of the cell that has enrolled it.
package enum EdgeTrust: String, Codable, CaseIterable, Sendable {
    case current, outdated
}
