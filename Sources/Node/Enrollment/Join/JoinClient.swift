import EventModel
import Foundation
import HTTP2
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Redeems a token over TLS. It trusts only the roots that the token pins, and only the members that it names.
package struct JoinClient {
    /// The leader has refused the request.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
    }

    /// The name in this node's certificate.
    package let node: String
    private let text: String
    private let token: JoinToken
    private let tls: TLSContext
    private var proxy: ProxySelector?

    /// Long enough for a failover.
    private static let patience: Duration = .seconds(20)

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
        (node, self.text, self.token) = (own.node, text, token)
    }

    /// For a node or an edge that has no certificate yet. `roots` has those of the token.
    package init(token text: String, trusting roots: CertificateStore, proxy: ProxySettings? = nil) throws {
        token = try JoinToken(text: text)
        tls = try roots.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        (node, self.text) = (token.edge?.name ?? token.node?.name ?? "", text)
        self.proxy = proxy?.forConfiguredServers
    }

    /// Fetches the files of a member. The claim makes it safe to repeat the request.
    package func redeem(claim: String, address: String?) async throws -> JoinBundle {
        try await askLeader(JoinRequest(token: text, claim: claim, address: address), path: JoinRequest.path)
    }

    /// Fetches the certificate of an edge. The request can be repeated with the same key.
    package func enroll(_ installer: EdgeInstaller) async throws -> EdgeCredentials {
        var request = EnrollmentRequest(signingRequest: try SigningRequest.make(key: installer.key), token: text)
        request.retentionHours = installer.retentionHours
        return try await askLeader(request, path: EnrollmentRequest.path)
    }

    /// Fetches the certificates of a node from the issuing cell. The request can be repeated with the same keys.
    package func enroll(_ keys: NodeInstaller.Keys, host: String?) async throws -> NodeEnrollmentRequest.Response {
        let (peer, api) = (try SigningRequest.make(key: keys.peer), try SigningRequest.make(key: keys.api))
        let request = NodeEnrollmentRequest(token: text, peer: peer, api: api, host: host)
        return try await askLeader(request, path: NodeEnrollmentRequest.path)
    }

    /// Asks the members in turn until the leader responds.
    ///
    /// - Throws: ``Refusal``, or `JoinFailure` if no leader responds.
    private func askLeader<Response: Decodable>(_ request: some Encodable, path: String) async throws -> Response {
        let body = [UInt8](try JSONEncoder().encode(request))
        let (cell, peers) =
            path == NodeEnrollmentRequest.path ? (token.node?.issuer ?? "", token.issuers) : (token.cell, token.peers)
        let deadline = ContinuousClock.now + Self.patience
        while true {
            var reasons: [String] = []
            var isAnyReached = false
            for peer in peers {
                switch await exchange(body, path: path, with: peer) {
                case .failure(let error): reasons.append("\(peer.endpoint): \(error.message)")
                case .success(let reply) where reply.status == 200:
                    return try JSONDecoder().decode(Response.self, from: Data(reply.body))
                case .success(let reply):
                    let reason = String(decoding: reply.body, as: UTF8.self).trimmingCharacters(in: .newlines)
                    if reply.status == JoinRequest.refusedStatus { throw Refusal(description: reason) }
                    reasons.append("\(peer.endpoint): \(reply.status == 503 ? reason : "its version has no join")")
                    isAnyReached = true
                }
            }
            guard isAnyReached, .now < deadline else {
                throw JoinFailure(
                    "no member of cell \(cell) accepts the request: \(reasons.joined(separator: "; "))"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// Waits until the leader counts this node as a voting member.
    package func hasCaughtUp(within limit: Duration) async throws -> Bool {
        let deadline = ContinuousClock.now + limit
        while true {
            for peer in token.peers {
                if case .success(let reply) = await exchange([], path: JoinRequest.progressPath, with: peer),
                    reply.status == 200
                {
                    return true
                }
            }
            guard .now < deadline else { return false }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func exchange(_ body: [UInt8], path: String, with peer: PeerAddress) async -> Result<
        PeerReply, PeerLinkError
    > {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        return await withCheckedContinuation { [tls, proxy] continuation in
            loop.execute {
                // The links of edges can be slow.
                var settings: PeerLinkSettings = path.hasPrefix(JoinRequest.path) ? .cell : .init()
                settings.http2.maximumBodyBytes = 4 * JoinBundle.maximumBytes
                settings.http2.maximumBufferedBytes = 8 * JoinBundle.maximumBytes
                let links = PeerLinks(eventLoop: loop, tls: tls, settings: settings, seed: 0, proxy: proxy)
                links.exchange(body, path: path, with: peer, timeout: Self.patience) { result in
                    links.close(within: .zero).whenComplete { _ in continuation.resume(returning: result) }
                }
            }
        }
    }
}
