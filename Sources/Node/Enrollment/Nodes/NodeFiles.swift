import NodeSettings
import NodeSupport
import SansIO
import Synchronization
import TLS

/// The certificate files of a node with `peers.enrolledBy`. It reads and writes them, so it must not run on an event loop.
struct NodeFiles: Sendable {
    let cell: String
    let node: String
    let trustDomain: String
    let peers: CertificateStore
    /// The stores of the listeners that show the renewed certificate.
    let listeners: [CertificateStore]
    /// Nil unless this node is a member of the issuing cell.
    let authority: NodeConfiguration.Enrollment?

    var dataDirectory: String?

    /// The part of the node's record of its cell that has the members' addresses.
    private struct Members: JSONRecord {
        var present: [String: String]
    }

    /// What the stores have reported when they took the new files.
    struct Reload: Sendable {
        var peers: [CertificateEvent] = []
        var listeners: [CertificateEvent] = []
        /// Whether a new certificate is in use.
        var isRenewed: Bool = false
    }

    /// A member that becomes the leader may reissue its certificate while its renewal writes the same files.
    private static let writing: Mutex<Void> = Mutex(())

    private var stores: [CertificateStore] { [peers] + listeners.prefix(1) }

    /// The enrollment listeners that the issuing cell has announced. A member of that cell also knows those that it has missed.
    func issuerListeners() -> [NodeEndpoint] {
        let announced = IssuerAddresses.read(beside: peers.files).listeners.compactMap(NodeEndpoint.init(text:))
        guard let authority, let dataDirectory,
            let text = try? TextFile.read("\(dataDirectory)/\(JoinLayout.membersFile)")
        else { return announced }
        let members = Members(json: Array(text.utf8))?.present.values.sorted().compactMap(NodeEndpoint.init(text:))
        return announced
            + (members ?? []).map { NodeEndpoint(host: $0.host, port: UInt16(clamping: authority.listener.port)) }
    }

    func request(withChains: Bool, version: String?) throws -> RenewalRequest {
        func part(_ store: CertificateStore) throws -> RenewalRequest.Part {
            RenewalRequest.Part(
                signingRequest: try SigningRequest.make(key: Self.key(of: store)),
                fingerprint: store.ownChain.first?.fingerprint ?? "",
                chain: withChains ? store.ownChain.map(\.pem).joined() : nil
            )
        }
        return RenewalRequest(
            cell: cell,
            node: node,
            peer: try part(peers),
            api: try listeners.first.map(part),
            version: version
        )
    }

    private static func key(of store: CertificateStore) throws -> String {
        try TextFile.read(store.files.privateKeyFile ?? "")
    }

    /// Stores a response of the issuing cell, and takes it into use.
    func install(_ response: RenewalResponse, now: Timestamp) throws -> Reload {
        if IssuerAddresses.read(beside: peers.files) != response.issuers {
            let text = String(decoding: response.issuers.jsonBytes, as: UTF8.self)
            try DurableFile.write(text, to: IssuerAddresses.path(beside: peers.files))
        }
        var credentials = response.credentials
        // The issuing cell is the source of the roots, so its operator changes them, one member after the other.
        if authority != nil { credentials.peers.roots = try present().roots }
        return try install(credentials, now: now)
    }

    private func present() throws -> EdgeCredentials {
        let files = peers.files
        return EdgeCredentials(
            chain: try TextFile.read(files.certificateChainFile ?? ""),
            roots: try TextFile.read(files.authorityFiles.first ?? ""),
            revocationLists: try TextFile.read(files.revocationListFiles.first ?? "")
        )
    }

    private func install(_ credentials: NodeCredentialSet, now: Timestamp) throws -> Reload {
        let before = stores.map(\.ownChain.first?.fingerprint)
        let api = try? listeners.first?.files.certificateChainFile.map { try TextFile.read($0) }
        if (try? present()) != credentials.peers || credentials.api ?? api != api {
            try Self.writing.withLock { _ in
                try credentials.install(in: peers.files, api: listeners.first?.files, now: now)
            }
        }
        var reload = Reload(peers: peers.reload(), listeners: listeners.flatMap { $0.reload() })
        reload.isRenewed = stores.map(\.ownChain.first?.fingerprint) != before
        return reload
    }

    /// Whether the certificates of a response are in use. A store keeps its valid one while the new one is not valid yet.
    func uses(_ credentials: NodeCredentialSet) -> Bool {
        zip(stores, [credentials.peers.chain, credentials.api]).allSatisfy { store, chain in
            chain?.hasPrefix(store.ownChain.first?.pem ?? "") ?? true
        }
    }

    /// Lets a member of the issuing cell reissue its own certificates if they are about to expire or not valid. Its cell needs them to
    /// elect the leader that renews them. Nil if there is nothing to do.
    func reissue(now: Timestamp) throws -> Reload? {
        guard let authority, let peer = peers.ownChain.first else { return nil }
        func isFailing(_ leaf: X509Certificate) -> Bool {
            leaf.notAfter <= now + min(authority.lifetime, leaf.notAfter - leaf.notBefore) / 5
                || leaf.notBefore > now + .seconds(60)
        }
        let api = listeners.first?.ownChain.first.flatMap { isFailing($0) ? $0 : nil }
        guard isFailing(peer) || api != nil || isRevoked(now: now) else { return nil }
        let certifier = try NodeCertifier(authority, roots: peers.authorities, trustDomain: trustDomain)
        let identity = try certifier.identity(cell: cell, node: node)
        let revocations = NodeRevocations(peers.revocationLists, of: certifier)
        guard !revocations.bars(NodeRecord.Certificate(peer, authority: ""), of: identity) else { return nil }
        // The certificate of a recovery kit may cover accounts that have left since. The leader adds the present ones.
        let cutoff = revocations.cutoff(of: identity).flatMap { peer.notBefore <= $0 ? $0 : nil }
        var credentials = NodeCredentialSet(peers: try present(), api: nil)
        if isFailing(peer) || cutoff != nil, peer.isSigned(by: certifier.issuer.certificate) {
            // With the earliest possible start, a revocation that this member has missed applies to the new certificate too.
            let leaf = try certifier.peer(
                identity,
                SigningRequest(key: Self.key(of: peers)),
                names: cutoff == nil ? peer.identity.dnsNames : [],
                start: cutoff.map { $0 + .seconds(1) }
                    ?? (peer.notBefore <= now ? peer.notBefore : certifier.start(at: now)),
                now: now
            )
            credentials.peers.chain = certifier.chain(leaf.pem)
        }
        if let api, api.isSigned(by: certifier.issuer.certificate), let store = listeners.first {
            let leaf = try certifier.api(node, SigningRequest(key: Self.key(of: store)), hosts: api.hosts, now: now)
            credentials.api = certifier.chain(leaf.pem)
        }
        return try credentials.api == nil && credentials.peers == present() ? nil : install(credentials, now: now)
    }

    private func isRevoked(now: Timestamp) -> Bool {
        do throws(TLSError) {
            _ = try ChainVerifier(peers).verify(peers.ownChain, usage: .client, now: now)
            return false
        } catch {
            return error.code == .certificateRevoked
        }
    }
}
