import EventModel
import SansIO

/// The two keys of a node.
package enum KeyUse: Sendable {
    case peer, api
}

/// The certificate files of a node or an edge. Calls may block, and come from any thread.
package protocol CredentialFilesPort: Sendable {
    /// The chain that the listeners show; nil if they have no certificate that is renewed.
    var listenerChain: [Certificate]? { get }
    /// A private key, as PEM text.
    func key(_ use: KeyUse) throws -> String
    /// What the files for peers contain.
    func present() throws -> EdgeCredentials
    /// Replaces the files if the node could start with the new ones, and takes them into use.
    func install(_ credentials: NodeCredentialSet, keepingRoots: Bool, now: Timestamp) throws
    /// Adds roots, and takes them into use. Returns whether any was new.
    func add(roots: String) throws -> Bool
    /// Empty if none were kept.
    func issuers() -> IssuerAddresses
    func keep(_ issuers: IssuerAddresses) throws
    /// The hosts of the members of its own cell, as the node has last recorded them.
    func memberHosts() -> [String]
}

/// What a node or an edge does with its own certificates. It blocks, so it must not run on the shard.
package struct OwnCredentials: Sendable {
    let own: NodeIdentity
    let trustDomain: String
    /// Nil unless this node is a member of the issuing cell.
    let authority: IssuanceSettings?
    let files: any CredentialFilesPort
    let trust: any TrustStorePort
    let certificates: any CertificatePort

    package init(
        own: NodeIdentity,
        trustDomain: String,
        issuer: IssuanceSettings?,
        files: any CredentialFilesPort,
        ports: TrustPorts
    ) {
        self.own = own
        self.trustDomain = trustDomain
        self.files = files
        authority = issuer?.issuesNodes == true ? issuer : nil
        trust = ports.trust
        certificates = ports.certificates
    }

    private var leaves: [Certificate?] { [trust.ownChain.first, files.listenerChain?.first] }

    /// The enrollment listeners that the issuing cell has announced. A member of that cell also knows those that it has missed.
    func issuerListeners() -> [NodeEndpoint] {
        let announced: [NodeEndpoint] = files.issuers().listeners.compactMap(NodeEndpoint.init(text:))
        guard let authority else { return announced }
        return announced + files.memberHosts().map { NodeEndpoint(host: $0, port: authority.listener.port) }
    }

    /// The request of a node.
    func request(withChains: Bool, version: String?) throws -> RenewalRequest {
        func part(_ use: KeyUse, _ chain: [Certificate]) throws -> RenewalRequest.Part {
            RenewalRequest.Part(
                signingRequest: try certificates.request(forKey: files.key(use)).pem,
                fingerprint: chain.first?.fingerprint ?? "",
                chain: withChains ? chain.map(\.pem).joined() : nil
            )
        }
        return RenewalRequest(
            cell: own.cell,
            node: own.node,
            peer: try part(.peer, trust.ownChain),
            api: try files.listenerChain.map { try part(.api, $0) },
            version: version
        )
    }

    /// The request of an edge.
    func request(hosting accounts: Set<AccountID>) throws -> EnrollmentRequest {
        let leaf: Certificate? = trust.ownChain.first
        let covered: [AccountID] = leaf.map { AccountScope($0.identity, trustDomain: trustDomain).accounts } ?? []
        return EnrollmentRequest(
            signingRequest: try certificates.request(forKey: files.key(.peer)).pem,
            certificate: leaf?.pem,
            accounts: covered.filter(accounts.contains).map(\.description),
            trust: Signer.trust(in: trust)
        )
    }

    /// Takes a response of the issuer into use. Returns whether a certificate has changed.
    func install(_ received: NodeCredentialSet, issuers: IssuerAddresses?, now: Timestamp) throws -> Bool {
        if let issuers, files.issuers() != issuers { try files.keep(issuers) }
        let before: [Certificate?] = leaves
        var next: NodeCredentialSet = received
        next.peers.revocationLists = try keepingRevocations(in: received.peers.revocationLists, now: now)
        // The issuing cell is the source of the roots, so they change there, one member after the other.
        try files.install(next, keepingRoots: authority != nil, now: now)
        return leaves != before
    }

    /// An issuer that was restored from a directory signs lists that lack revocations, until its peers have passed the former lists
    /// back. In a file, such a list would displace the one in force, so that one takes its place.
    private func keepingRevocations(in text: String, now: Timestamp) throws -> String {
        guard !text.isEmpty else { return text }
        let received: [CRL] = try certificates.lists(in: text, name: "the revocation lists")
        let present: [CRL] = trust.lists
        // With a list of the node CA from the future, an edge would refuse the only nodes that could replace it.
        if let early = received.first(where: { $0.thisUpdate > now + Signer.toleratedSkew && !present.contains($0) }) {
            throw JoinFailure("the revocation list of \(early.issuer) is not valid yet; check the clocks")
        }
        let kept: [CRL] = received.map { new in
            present.first { $0.id == new.id && $0 != new && takesBack(new, revocationsOf: $0) } ?? new
        }
        return kept == received ? text : kept.map(\.pem).joined()
    }

    /// Only lists that nodes relay count, because only those return to their issuer.
    private func takesBack(_ new: CRL, revocationsOf old: CRL) -> Bool {
        let former: [EdgeSerial?] = certificates.serials(of: old).map { EdgeSerial($0) }
        guard old.number > 0, !former.contains(nil) else { return false }
        let serials: Set<EdgeSerial> = Set(certificates.serials(of: new).compactMap { EdgeSerial($0) })
        let missing: Set<EdgeSerial> = Set(former.compactMap { $0 }).subtracting(serials).filter {
            !$0.isObsolete(at: new.thisUpdate)
        }
        return !missing.isEmpty && !missing.isSubset(of: EdgeSerial.superseded(in: serials.union(missing)))
    }

    /// Whether the certificates of a response are in use. A node keeps its valid one while the new one is not valid yet.
    func uses(_ credentials: NodeCredentialSet) -> Bool {
        zip(leaves, [credentials.peers.chain, credentials.api]).allSatisfy { leaf, chain in
            chain?.hasPrefix(leaf?.pem ?? "") ?? true
        }
    }

    /// Lets a member of the issuing cell reissue its own certificates if they are about to expire or not valid. Its cell needs them
    /// to elect the leader that renews them. Returns whether it has.
    package func reissue(now: Timestamp) throws -> Bool {
        guard let authority, let peer = trust.ownChain.first else { return false }
        func isFailing(_ leaf: Certificate) -> Bool {
            leaf.notAfter <= now + min(authority.lifetime, leaf.notAfter - leaf.notBefore) / 5
                || leaf.notBefore > now + Signer.toleratedSkew
        }
        let api: Certificate? = files.listenerChain?.first.flatMap { isFailing($0) ? $0 : nil }
        let early: [CRL] = trust.ownLists.filter { $0.thisUpdate > now + Signer.toleratedSkew }
        guard isFailing(peer) || api != nil || !early.isEmpty || isRevoked(now: now) else { return false }
        let signer: Signer = try Signer(
            loading: .node,
            authority,
            trustDomain: trustDomain,
            trust: trust,
            certificates: certificates
        )
        let identity: NodeIdentity = try signer.identity(cell: own.cell, node: own.node)
        let revocations: AuthorityRevocations = AuthorityRevocations(trust.lists, of: signer)
        guard !revocations.bars(IssuedCertificate(peer, authority: ""), of: identity) else { return false }
        // The certificate of a recovery kit may cover accounts that have left since. The leader adds the present ones.
        let cutoff: Timestamp? = revocations.cutoff(of: identity.uri).flatMap { peer.notBefore <= $0 ? $0 : nil }
        // A member that was down during a rotation has the certificates of a former CA.
        func isOurs(_ leaf: Certificate) -> Bool {
            ([signer.key] + signer.former).contains { certificates.isSigned(leaf, by: $0.certificate) }
        }
        let present: NodeCredentialSet = NodeCredentialSet(peers: try files.present(), api: nil)
        var credentials: NodeCredentialSet = present
        if let lists = try redating(early, by: signer, now: now) { credentials.peers.revocationLists = lists }
        if isFailing(peer) || cutoff != nil || !signer.hasIssued(peer), isOurs(peer) {
            // With the earliest possible start, a revocation that this member has missed applies to the new certificate too.
            let leaf: Certificate = try signer.peer(
                identity,
                certificates.request(forKey: files.key(.peer)),
                names: cutoff == nil ? peer.identity.dnsNames : [],
                start: cutoff.map { $0 + .seconds(1) }
                    ?? (peer.notBefore <= now ? peer.notBefore : signer.start(at: now)),
                now: now
            )
            credentials.peers.chain = signer.chain(leaf.pem)
        }
        if let api, isOurs(api) {
            let request: CertificateRequest = try certificates.request(forKey: files.key(.api))
            credentials.api = signer.chain(try signer.api(own.node, request, hosts: api.hosts, now: now).pem)
        }
        guard credentials != present else { return false }
        try files.install(credentials, keepingRoots: true, now: now)
        return true
    }

    /// The lists in the node's file, with that of the node CA signed anew; nil unless it is among the `early` ones. Such a list was
    /// signed while the clock was ahead, and makes the member refuse every node, also itself. The new one has the same entries.
    private func redating(_ early: [CRL], by signer: Signer, now: Timestamp) throws -> String? {
        guard let list = early.first(where: { certificates.isSigned($0, by: signer.key.certificate) }) else {
            return nil
        }
        var set: RevocationSet = RevocationSet(using: certificates)
        set.insert(try EdgeRevocations(signer.key.certificate.pem + list.pem, using: certificates))
        try set.sign(adding: [], by: signer.key, now: now)
        return (set.inForce + trust.ownLists.filter { $0 != list }).map(\.pem).joined()
    }

    private func isRevoked(now: Timestamp) -> Bool {
        do throws(CertificateFault) {
            try trust.verify(trust.ownChain, now: now)
            return false
        } catch {
            return error.code == .revoked
        }
    }
}
