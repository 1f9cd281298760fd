import EventModel
import SansIO

/// Calls from the leader of a cell, or from an edge, to the leader of the cell that has enrolled it, which may be this node. Belongs
/// to the shard.
package final class IssuerLink {
    package typealias Handler = (_ caller: NodeIdentity, _ body: [UInt8], _ respond: @escaping (HTTPResponse) -> Void)
        -> Void

    /// Further peer listeners of that cell, such as that of an edge's uplink.
    package var learned: () -> [PeerAddress] = { [] }
    /// Nil until it is loaded, and in a cell that enrolls nobody.
    weak var issuer: Issuer?
    private let own: NodeIdentity
    private let trustDomain: String
    private let isIssuing: Bool
    private let registrar: Registrar?
    private let links: any PeerLinkPort
    private let side: any SidePort
    private let view: any ClusterViewPort
    private let announced: @Sendable () -> IssuerAddresses
    private var handlers: [String: Handler] = [:]

    init(
        own: NodeIdentity,
        trustDomain: String,
        isIssuing: Bool,
        registrar: Registrar?,
        links: any PeerLinkPort,
        side: any SidePort,
        view: any ClusterViewPort,
        announced: @escaping @Sendable () -> IssuerAddresses
    ) {
        self.own = own
        self.trustDomain = trustDomain
        self.isIssuing = isIssuing
        self.registrar = registrar
        self.links = links
        self.side = side
        self.view = view
        self.announced = announced
    }

    /// Why this node issues no certificates to nodes.
    package var obstacle: String {
        isIssuing
            ? "\(own.node) has not loaded its enrolled nodes; if this lasts, see its log"
            : "the configuration of \(own.node) has no `enrollment.nodes` (docs/operations/encryption.md#certificates)"
    }

    /// Serves a path to this node, and to enrolled ones that are not revoked. The handler decides what a caller may ask for.
    package func serve(_ path: String, to roles: [AuthorityKind] = [.node], _ handler: @escaping Handler) {
        handlers[path] = handler
        view.route(path) { [weak self] request, reply in
            guard let self, let issuer, issuer.settings.kinds.contains(where: roles.contains) else {
                return reply.send(.plain(503, self?.obstacle ?? ""))
            }
            guard
                let caller = request.connection.clientIdentity.flatMap({
                    NodeIdentity($0, trustDomain: self.trustDomain)
                }),
                issuer.role(of: caller).map(roles.contains) == true
            else { return reply.send(.plain(403, "cell \(own.cell) has not enrolled this node")) }
            handler(caller, request.body) { reply.send($0) }
        }
    }

    /// Calls a path of ``serve(_:to:_:)``. If nobody responds, the status is 404 if all who were reached lack the path, and else 503.
    package func ask(
        _ path: String,
        _ body: [UInt8],
        timeout: Duration = .seconds(30),
        firstAt preferred: [PeerAddress] = [],
        completion: @escaping (Result<HTTPResponse, TrustRefusal>) -> Void
    ) {
        if isIssuing {
            guard issuer != nil, let handler = handlers[path] else {
                return completion(.failure(.unavailable(obstacle)))
            }
            return handler(own, body) { completion(.success($0)) }
        }
        guard let registrar else {
            return completion(.failure(.unavailable("the configuration has no peers.enrolledBy")))
        }
        func ask(_ peers: ArraySlice<PeerAddress>, _ failures: [String], status: Int) {
            guard let peer = peers.first else {
                let reasons: String =
                    failures.isEmpty ? "this node has never reached it" : failures.joined(separator: "; ")
                let text: String = "the issuing cell \(registrar.cell) is unavailable: \(reasons)"
                return completion(.failure(TrustRefusal(text, status: status)))
            }
            links.exchange(body, path: path, with: peer, timeout: timeout) { result in
                func next(_ reason: String, status: Int) {
                    ask(peers.dropFirst(), failures + ["\(peer.endpoint): \(reason)"], status: status)
                }
                switch result {
                case .failure(let error): next(error.message, status: status)
                case .success(let reply) where !registrar.has(reply.identity):
                    next("it is not one of its nodes", status: status)
                // A leader that has only just taken over.
                case .success(let reply) where reply.status == 404: next("it does not serve this request", status: 404)
                case .success(let reply) where reply.status == 503:
                    // A standby responds with a frame of the peer protocol.
                    let isText: Bool = !reply.body.isEmpty && reply.body.allSatisfy { $0 >= 0x20 }
                    next(isText ? reply.body.line() : "it does not serve as the leader", status: status)
                case .success(let reply): completion(.success(HTTPResponse(status: reply.status, body: reply.body)))
                }
            }
        }
        addresses(after: preferred) { ask($0[...], [], status: 503) }
    }

    /// Completes with the peer listeners of the cell that has enrolled this node, in the order in which they are tried.
    func addresses(after preferred: [PeerAddress] = [], completion: @escaping ([PeerAddress]) -> Void) {
        side.run(announced) { [self] issuers in
            let peers: [PeerAddress] = issuers.peers.sorted { $0.key < $1.key }.compactMap { uri, address in
                NodeEndpoint(text: address).map { PeerAddress(endpoint: $0, uri: uri) }
            }
            var seen: Set<NodeEndpoint> = []
            completion((preferred + peers + learned()).filter { seen.insert($0.endpoint).inserted })
        }
    }

    /// The same for a request and a response in JSON. A refusal has status 409.
    func call<Response: JSONRecord>(
        _ path: String,
        _ request: some JSONRecord,
        timeout: Duration = .seconds(30),
        firstAt preferred: [PeerAddress] = [],
        completion: @escaping (Result<Response, TrustRefusal>) -> Void
    ) {
        ask(path, request.jsonBytes, timeout: timeout, firstAt: preferred) { result in
            completion(
                result.flatMap { reply in
                    if reply.status == 200, let response = Response(untrustedJSON: reply.body) {
                        return .success(response)
                    }
                    return .failure(
                        TrustRefusal(reply.body.line(limit: 1_024), status: reply.status == 503 ? 503 : 409)
                    )
                }
            )
        }
    }

    /// Sends an order. A refusal has status 409 or ``TrustRefusal/unconfirmedStatus``, and a failure that may pass has 503.
    package func send(
        _ order: InvitationOrder,
        completion: @escaping (Result<InvitationOrder.Outcome, TrustRefusal>) -> Void
    ) {
        call(InvitationOrder.path, order) { (result: Result<InvitationOrder.Outcome, TrustRefusal>) in
            completion(
                result.mapError { $0.status == 404 ? .unavailable($0.text) : $0 }.flatMap { outcome in
                    outcome.consequence.map { .failure(TrustRefusal($0, status: TrustRefusal.unconfirmedStatus)) }
                        ?? .success(outcome)
                }
            )
        }
    }
}
