import EventModel
import SansIO

/// Why a machine has not got what it has asked for.
package enum JoinError: Error, Equatable, CustomStringConvertible {
    /// The leader has decided. No token is spent.
    case refused(String)
    /// No leader has responded. The request can be repeated with the same keys.
    case unavailable(String)
    /// The same in a recovery, with the listeners whose handshake has failed. The root CA may have changed since the backup.
    case unverified(String, [NodeEndpoint])

    package var description: String {
        switch self {
        case .refused(let text), .unavailable(let text), .unverified(let text, _): text
        }
    }
}

/// A machine's side of joining and recovering: it asks the members of a cell in turn until the leader responds. The keys are private
/// ones, as PEM text, and must be on disk before the first request.
package struct Joiner {
    package typealias Completion<Value> = (Result<Value, JoinError>) -> Void

    private struct Request {
        let path: String
        let body: [UInt8]
        let cell: String
        let peers: [PeerAddress]
        /// For peers whose names are unknown.
        var registrar: Registrar?
    }

    /// One pass through the members.
    private struct Round {
        var walk: MemberWalk
        var reasons: [String] = []
        var unverified: [NodeEndpoint] = []
        var isAnyReached: Bool = false
    }

    private let certificates: any CertificatePort
    private let links: any PeerLinkPort
    private let clock: any ClockPort

    /// Long enough for a failover.
    private static let patience: Duration = .seconds(20)

    /// The links must trust only the roots that the token pins, or those of the backup.
    package init(certificates: any CertificatePort, links: any PeerLinkPort, clock: any ClockPort) {
        self.certificates = certificates
        self.links = links
        self.clock = clock
    }

    /// Fetches the certificates of a node. `isInPlace` says that the machine has been this node, and keeps its hosts.
    package func enrollNode(
        token text: String,
        peerKey: String,
        apiKey: String,
        host: String?,
        isInPlace: Bool,
        completion: @escaping Completion<NodeEnrollmentRequest.Response>
    ) {
        call(completion) {
            let token: JoinToken = try JoinToken(text: text)
            let request: NodeEnrollmentRequest = NodeEnrollmentRequest(
                token: text,
                peer: try certificates.request(forKey: peerKey).pem,
                api: try certificates.request(forKey: apiKey).pem,
                host: host,
                isInPlace: isInPlace ? true : nil,
                time: isInPlace ? clock.wall.milliseconds : nil
            )
            return Request(
                path: NodeEnrollmentRequest.path,
                body: request.jsonBytes,
                cell: token.node?.issuer ?? "",
                peers: token.issuers
            )
        }
    }

    /// Fetches the certificate of an edge.
    package func enrollEdge(
        token text: String,
        key: String,
        retentionHours: Int?,
        completion: @escaping Completion<EdgeCredentials>
    ) {
        call(completion) {
            let token: JoinToken = try JoinToken(text: text)
            let request: EnrollmentRequest = EnrollmentRequest(
                signingRequest: try certificates.request(forKey: key).pem,
                token: text,
                retentionHours: retentionHours
            )
            return Request(path: EnrollmentRequest.path, body: request.jsonBytes, cell: token.cell, peers: token.peers)
        }
    }

    /// Asks to become a member, over links with the node's certificate. Completes with the files that the leader sends.
    package func redeem(_ join: JoinRequest, completion: @escaping Completion<[UInt8]>) {
        do throws(JoinFailure) {
            let token: JoinToken = try JoinToken(text: join.token)
            ask(Request(path: JoinRequest.path, body: join.jsonBytes, cell: token.cell, peers: token.peers), completion)
        } catch {
            completion(.failure(.refused("\(error)")))
        }
    }

    /// Fetches the certificates of a machine that takes the place of a lost cell or edge. `key` is the credential in the kit, and
    /// `registrar` is `AUTHORITY/CELL`.
    package func recover(
        _ order: RecoveryOrder,
        key: String,
        peerKey: String,
        apiKey: String?,
        at listeners: [NodeEndpoint],
        registrar: String,
        completion: @escaping Completion<NodeCredentialSet>
    ) {
        call(completion) {
            Request(
                path: RecoveryRequest.path,
                body: try RecoveryRequest(
                    order,
                    key: key,
                    peerKey: peerKey,
                    apiKey: apiKey,
                    certificates: certificates,
                    now: clock.wall
                )
                .jsonBytes,
                cell: registrar,
                peers: listeners.map { PeerAddress(endpoint: $0, uri: nil) },
                registrar: Registrar(cell: registrar, addresses: listeners)
            )
        }
    }

    /// Fetches the present roots after ``JoinError/unverified(_:_:)``, as PEM text; nil unless the CA in the backup's chain has
    /// signed them. Only for this call, the links must accept any server.
    package func fetchRoots(
        for role: AuthorityKind,
        signedBy authority: Certificate,
        at listeners: [NodeEndpoint],
        random: @escaping () -> UInt64,
        completion: @escaping (String?) -> Void
    ) {
        RootsInquiry(role: role, authority: authority, links: links, certificates: certificates, random: random)
            .ask(listeners.map { PeerAddress(endpoint: $0, uri: nil) }) { outcome in
                if case .proven(let roots) = outcome { completion(roots) } else { completion(nil) }
            }
    }

    /// Completes with whether the leader counts this node as a voting member within a limit.
    package func awaitVote(of peers: [PeerAddress], within limit: Duration, completion: @escaping (Bool) -> Void) {
        let deadline: Int64 = clock.uptime.milliseconds + limit.milliseconds
        func ask(_ begun: MemberWalk) {
            var walk: MemberWalk = begun
            guard let peer = walk.next() else {
                guard clock.uptime.milliseconds < deadline else { return completion(false) }
                _ = clock.schedule(after: .milliseconds(500), for: .node) { ask(MemberWalk(peers)) }
                return
            }
            links.exchange([], path: JoinRequest.progressPath, with: peer, timeout: Self.patience) { result in
                guard case .success(let reply) = result else { return ask(walk) }
                guard reply.status != 200 else { return completion(true) }
                _ = walk.follow(reply)
                ask(walk)
            }
        }
        ask(MemberWalk(peers))
    }

    private func call<Response: JSONRecord>(_ completion: @escaping Completion<Response>, _ make: () throws -> Request)
    {
        do {
            ask(try make()) { result in
                completion(
                    result.flatMap { body in
                        Response(untrustedJSON: body).map { .success($0) }
                            ?? .failure(.unavailable("the response is malformed"))
                    }
                )
            }
        } catch {
            completion(.failure(.refused("\(error)")))
        }
    }

    private func ask(_ request: Request, _ completion: @escaping Completion<[UInt8]>) {
        let deadline: Int64 = clock.uptime.milliseconds + Self.patience.milliseconds
        func ask(_ begun: Round) {
            var round: Round = begun
            guard let peer = round.walk.next() else {
                guard round.isAnyReached, clock.uptime.milliseconds < deadline else {
                    let text: String =
                        "no member of cell \(request.cell) accepts the request: \(round.reasons.joined(separator: "; "))"
                    let isUnverified: Bool = request.registrar != nil && !round.unverified.isEmpty
                    return completion(.failure(isUnverified ? .unverified(text, round.unverified) : .unavailable(text)))
                }
                _ = clock.schedule(after: .milliseconds(500), for: .node) {
                    ask(Round(walk: MemberWalk(request.peers)))
                }
                return
            }
            links.exchange(request.body, path: request.path, with: peer, timeout: Self.patience) { result in
                let reason: String
                switch result {
                case .failure(let error):
                    reason = error.message
                    if error.code == .handshake { round.unverified.append(peer.endpoint) }
                    // A recovery goes on without the issuer, so it must not give up over one lost response.
                    if error.mayHaveArrived, request.registrar != nil { round.isAnyReached = true }
                case .success(let reply) where request.registrar?.has(reply.identity) == false:
                    reason = "it is not one of its nodes"
                case .success(let reply) where reply.status == 200: return completion(.success(reply.body))
                case .success(let reply) where reply.status == JoinRequest.refusedStatus:
                    return completion(.failure(.refused(reply.body.line(limit: 4_096))))
                case .success(let reply):
                    reason = reply.status == 503 ? round.walk.follow(reply) : "its version has no join"
                    round.isAnyReached = true
                }
                round.reasons.append("\(peer.endpoint): \(reason)")
                ask(round)
            }
        }
        ask(Round(walk: MemberWalk(request.peers)))
    }
}
