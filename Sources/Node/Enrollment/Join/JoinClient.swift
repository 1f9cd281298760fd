import EventModel
import Foundation
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Runs a ``Joiner`` over TLS, for a command. It trusts only the roots that the token pins. Its calls throw ``JoinError``.
package struct JoinClient {

    /// The name in this node's certificate; empty without one.
    package let node: String
    private let text: String
    /// The members in the token.
    private var peers: [PeerAddress] = []
    private let tls: TLSContext
    private var proxy: ProxySelector?

    /// Checks the certificate and the roots of this machine against a token.
    package init(token text: String, layout: JoinLayout) throws {
        let token = try JoinToken(text: text)
        for (option, path) in [("certificate", layout.certificate), ("key", layout.key), ("roots", layout.roots)]
        where !FileManager.default.isReadableFile(atPath: path) {
            throw JoinFailure("\(path) cannot be read; install it, or name the file with --\(option)")
        }
        let files = CertificateFiles(
            certificateChainFile: layout.certificate,
            privateKeyFile: layout.key,
            authorityFiles: [layout.roots],
            revocationListFiles: []
        )
        let store = try CertificateStore(files: files)
        if let other = store.authorities.first(where: { !token.roots.contains($0.fingerprint) }) {
            throw JoinFailure(
                "\(layout.roots) has a CA that the token does not pin, \(other.subject); use the cell's peers.roots"
            )
        }
        let uris = store.ownChain.first?.identity.uris ?? []
        guard let own = uris.first.flatMap({ NodeIdentity(uri: $0) }), own.authority == token.authority,
            own.cell == token.cell
        else {
            let needed = "spiffe://\(token.authority)/cell/\(token.cell)/node/NAME"
            throw JoinFailure("\(layout.certificate) is for \(uris.first ?? "no node"), but a member needs \(needed)")
        }
        do {
            _ = try ChainVerifier(store).verify(store.ownChain, usage: .client, now: .system)
        } catch {
            throw JoinFailure("the cell would refuse \(layout.certificate): \(error)")
        }
        tls = try store.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        node = own.node
        self.text = text
        peers = token.peers
    }

    /// For a machine that has no certificate yet. `roots` has those of the token, or of the backup that it recovers.
    package init(token text: String = "", trusting roots: CertificateStore, proxy: ProxySettings? = nil) throws {
        tls = try roots.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        node = ""
        self.text = text
        self.proxy = proxy?.forConfiguredServers
    }

    /// Fetches the files of a member. The claim makes it safe to repeat the request.
    package func redeem(claim: String, address: String?) async throws -> JoinBundle {
        let request: JoinRequest = JoinRequest(token: text, claim: claim, address: address)
        let body: [UInt8] = try await run { $0.redeem(request, completion: $1) }
        return try JSONDecoder().decode(JoinBundle.self, from: Data(body))
    }

    /// Fetches the certificate of an edge. The request can be repeated with the same key.
    package func enroll(_ installer: EdgeInstaller) async throws -> EdgeCredentials {
        try await run { [text, key = installer.key, hours = installer.retentionHours] in
            $0.enrollEdge(token: text, key: key, retentionHours: hours, completion: $1)
        }
    }

    /// Fetches the certificates of a node from the issuing cell. The request can be repeated with the same keys.
    package func enroll(_ installer: NodeInstaller, host: String?) async throws -> NodeEnrollmentRequest.Response {
        try await run { [text, peer = installer.keys.peer, api = installer.keys.api, isInPlace = installer.isInPlace] in
            $0.enrollNode(token: text, peerKey: peer, apiKey: api, host: host, isInPlace: isInPlace, completion: $1)
        }
    }

    /// Fetches certificates with the recovery credential of a kit. The request can be repeated with the same keys.
    package func recover(
        _ order: RecoveryOrder,
        key: String,
        peerKey: String,
        apiKey: String?,
        at listeners: [NodeEndpoint],
        registrar: String
    ) async throws -> NodeCredentialSet {
        try await run {
            $0.recover(
                order,
                key: key,
                peerKey: peerKey,
                apiKey: apiKey,
                at: listeners,
                registrar: registrar,
                completion: $1
            )
        }
    }

    /// Fetches the present roots of the issuing cell; nil unless `authority` has signed them.
    package func roots(for role: AuthorityKind, signedBy authority: Certificate, at listeners: [NodeEndpoint])
        async throws -> String?
    {
        try await run(isVerified: false) { joiner, finish in
            joiner.fetchRoots(
                for: role,
                signedBy: authority,
                at: listeners,
                random: { UInt64.random(in: .min ... .max) },
                completion: { finish(.success($0)) }
            )
        }
    }

    /// Waits until the leader counts this node as a voting member.
    package func hasCaughtUp(within limit: Duration) async throws -> Bool {
        try await run { [peers] joiner, finish in joiner.awaitVote(of: peers, within: limit) { finish(.success($0)) } }
    }

    private func run<Value: Sendable>(
        isVerified: Bool = true,
        _ call: @escaping @Sendable (Joiner, @escaping Joiner.Completion<Value>) -> Void
    )
        async throws -> Value
    {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        return try await withCheckedThrowingContinuation { [tls, proxy] continuation in
            loop.execute {
                let joiner: Joiner = Joiner(
                    certificates: OpenSSLCertificates(),
                    links: SingleUseLinks(eventLoop: loop, tls: isVerified ? tls : nil, proxy: proxy),
                    clock: EventLoopClock(eventLoop: loop)
                )
                call(joiner) { continuation.resume(with: $0) }
            }
        }
    }
}
