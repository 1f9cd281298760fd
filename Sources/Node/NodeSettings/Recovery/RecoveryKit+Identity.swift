import Backups
import EventModel
import Foundation
import SansIO
import TLS

package typealias NodeKeys = RecoveryProgress.Keys

extension NodeKeys {
    package init() throws { self.init(peer: try SigningRequest.makeKey(), api: try SigningRequest.makeKey()) }
}

/// The node's name, keys and certificates among the files of a kit.
extension RecoveryKit {
    /// The indices of a certificate and its key in ``RecoveryKit/files``.
    private struct Pair {
        let certificate: Int
        let key: Int
    }

    private static let certificates: OpenSSLCertificates = OpenSSLCertificates()

    /// What a recovery with `kit` must know of these files. `credential` is the certificate that the escrow has for that kit.
    package func subject(for kit: RecoveryKit, credential: String?, now: Timestamp) throws -> Recovery.Subject {
        let issuer: Recovery.Issuer =
            if try pair(in: "enrollment.nodes") != nil {
                .own
            } else if try setting(["peers", "enrolledBy", "cell"]) != nil {
                .nodeAuthority
            } else if try setting(["uplink", "enrolledBy", "cell"]) != nil {
                .edgeAuthority
            } else {
                .outside
            }
        return Recovery.Subject(
            cell: cell,
            node: node,
            issuer: issuer,
            hasCredential: kit.secret != nil,
            isRegistered: credential != nil,
            isCertificateExpired: try peerCertificate().map { $0.notAfter <= now } ?? false
        )
    }

    /// Nil for a node without peers.
    package func peerCertificate() throws -> Certificate? { try pair(in: "peers").map(leaf) }

    /// Nil unless these are the files of the issuing cell.
    package func nodeAuthority() throws -> Certificate? { try pair(in: "enrollment.nodes").map(leaf) }

    /// The cells among these that the list of the issuing cell's own CA has retired.
    package func retiredCells(among names: [String]) throws -> [String] {
        guard let authority: Certificate = try nodeAuthority(), let domain: String = try setting(["trustDomain"]),
            let index: Int = try index(ofFileAt: "peers.revocationLists")
        else { return [] }
        let lists: [String] = try Self.certificates.lists(in: text(index), name: files[index].path)
            .filter { Self.certificates.isSigned($0, by: authority) }.map { authority.pem + $0.pem }
        return try Acquaintances.retiredCells(among: names, of: domain, in: lists, using: Self.certificates)
    }

    /// Whether a node CA renews a certificate of its listeners.
    package var hasListenerCertificate: Bool { get throws { try listenerPair() != nil } }

    /// Makes this the kit of a new node, with new keys and certificates from the node CA. The backup may revoke the former one.
    package mutating func rename(to name: String, now: Timestamp) throws {
        guard name != node, NodeInvitation.isName(name) else {
            throw Failure("--node needs a name that no node has had. \(NodeInvitation.nameRule)")
        }
        try issue(as: name, now: now)
    }

    /// The same for any name. The certificate covers no account. The node gets the present ones as soon as it leads.
    package mutating func issue(as name: String, now: Timestamp) throws {
        guard let signer: Signer = try ownAuthority() else {
            throw Failure(
                "--node needs a kit of the cell that `busbar init` has made. For others, use `busbar recover`"
            )
        }
        let keys: NodeKeys = try NodeKeys()
        let issued: NodeCredentialSet = try signer.first(
            cell: cell,
            node: name,
            peerKey: keys.peer,
            apiKey: keys.api,
            hosts: try listenerPair().map(leaf)?.hosts ?? ["localhost"],
            names: [],
            now: now
        )
        try setIdentity(name, keys, chain: issued.peers.chain, api: issued.api)
    }

    /// Takes what the issuing cell has given the node, with its present roots and revocation lists.
    package mutating func take(_ credentials: NodeCredentialSet, for keys: NodeKeys, as name: String) throws {
        try setIdentity(name, keys, chain: credentials.peers.chain, api: credentials.api)
        try change("peers.roots") { _ in credentials.peers.roots }
        try change("peers.revocationLists") { _ in credentials.peers.revocationLists }
    }

    /// Adds the roots that the issuing cell has got since these files were copied.
    package mutating func add(roots: String) throws {
        let new: [String] = try Self.certificates.certificates(in: roots, name: "the roots").map(\.pem)
        try change("peers.roots") { present in new.filter { !present.contains($0) }.joined() + present }
    }

    /// The CA in the chain of the certificate for peers.
    package func peerAuthority() throws -> Certificate? {
        try pair(in: "peers").flatMap {
            try Self.certificates.certificates(in: text($0.certificate), name: "the chain").dropFirst().first
        }
    }

    /// Gives the node of a rehearsal what an enrollment would, but from a CA that no other node trusts.
    package mutating func standIn(as name: String, now: Timestamp) throws {
        guard let former: Certificate = try peerCertificate(),
            let authority: String = former.identity.uris.first.flatMap(NodeIdentity.init(uri:))?.authority,
            let identity: NodeIdentity = NodeIdentity(authority: authority, cell: cell, node: name)
        else { throw Failure("the certificate for peers names no node") }
        let validity: ClosedRange<Timestamp> = (now + .seconds(-3_600))...(now + .seconds(30 * 86_400))
        let rootKey: String = try Self.certificates.makeKey()
        let root: Certificate = try Self.certificates.makeRoot(
            key: rootKey,
            AuthorityDraft(commonName: "busbar rehearsal CA", permitted: nil, serial: [1], validity: validity)
        )
        let signer: any AuthorityKey = try Self.certificates.authority(certificate: root.pem, key: rootKey)
        let keys: NodeKeys = try NodeKeys()
        let names: CertificateIdentity = CertificateIdentity(uris: [identity.uri], dnsNames: former.identity.dnsNames)
        let peer: LeafDraft = LeafDraft(commonName: name, names: names, serial: [2], validity: validity)
        let api: LeafDraft = LeafDraft(
            commonName: name,
            names: CertificateIdentity(uris: [], dnsNames: ["localhost"]),
            isForServersOnly: true,
            serial: [3],
            validity: validity
        )
        try setIdentity(
            name,
            keys,
            chain: try signer.issue(peer, to: Self.certificates.request(forKey: keys.peer)).pem,
            api: try signer.issue(api, to: Self.certificates.request(forKey: keys.api)).pem
        )
        let list: String = try signer.revoke([], number: 1, validity: validity)
        try change("peers.roots") { root.pem + $0 }
        try change("peers.revocationLists") { list + $0 }
    }

    /// Makes this the kit of the same node on another host. Certificates for peers name no host, so only that of the API changes.
    ///
    /// - Returns: false if the kit has no node CA that could issue it.
    package mutating func move(to host: String, now: Timestamp) throws -> Bool {
        let (former, present) = try setHost(host)
        guard let signer: Signer = try ownAuthority(), let api: Pair = try listenerPair() else { return false }
        // Names stay, because clients may follow them to the new machine.
        let hosts: [String] = Set(try leaf(api).hosts).subtracting(former.filter(\.isAddress)).union(present).sorted()
        try signer.check(hosts: hosts)
        let request: CertificateRequest = try Self.certificates.request(forKey: text(api.key))
        files[api.certificate].content = Data(
            signer.chain(try signer.api(node, request, hosts: hosts, now: now).pem).utf8
        )
        return true
    }

    private mutating func setIdentity(_ name: String, _ keys: NodeKeys, chain: String, api: String?) throws {
        guard let peer: Pair = try pair(in: "peers") else { throw Failure("the kit has no certificate for peers") }
        if let listener: Pair = try listenerPair(), let api {
            files[listener.key].content = Data(keys.api.utf8)
            files[listener.certificate].content = Data(api.utf8)
        }
        files[peer.key].content = Data(keys.peer.utf8)
        files[peer.certificate].content = Data(chain.utf8)
        if name != node { try setNode(name) }
    }

    /// Changes the first file that a key names, if it names any.
    private mutating func change(_ key: String, _ edit: (String) -> String) throws {
        guard let index: Int = try index(ofFileAt: key) else { return }
        files[index].content = Data(edit(text(index)).utf8)
    }

    private func ownAuthority() throws -> Signer? {
        guard let own: Pair = try pair(in: "enrollment.nodes"), let domain: String = try setting(["trustDomain"]),
            let roots: Int = try index(ofFileAt: "peers.roots")
        else { return nil }
        return try Signer(
            .node,
            key: Self.certificates.authority(certificate: text(own.certificate), key: text(own.key)),
            roots: Self.certificates.certificates(in: text(roots), name: files[roots].path),
            trustDomain: domain,
            lifetime: .seconds(30 * 86_400),
            certificates: Self.certificates
        )
    }

    private func pair(in section: String, among named: [NamedPath]? = nil) throws -> Pair? {
        let paths: [NamedPath] = try named ?? namedPaths()
        func index(_ key: String) -> Int? {
            paths.first { $0.key == "\(section).\(key)" }.flatMap { found in files.firstIndex { $0.path == found.path }
            }
        }
        guard let certificate: Int = index("certificate"), let key: Int = index("key") else { return nil }
        return Pair(certificate: certificate, key: key)
    }

    private func listenerPair() throws -> Pair? {
        let paths: [NamedPath] = try namedPaths()
        let found: NamedPath? = paths.first { $0.path == data + "/api.pem" && $0.key.hasSuffix(".tls.certificate") }
        return try found.flatMap { try pair(in: String($0.key.dropLast(".certificate".count)), among: paths) }
    }

    private func leaf(_ pair: Pair) throws -> Certificate {
        try Self.certificates.certificates(in: text(pair.certificate), name: files[pair.certificate].path)[0]
    }

    private func text(_ index: Int) -> String { String(decoding: files[index].content, as: UTF8.self) }
}
