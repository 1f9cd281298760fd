import EventModel
import Logging
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Calls from the leader of a cell to that of the issuing cell, over the peer link.
extension FleetNode {
    package typealias NodeHandler = (
        _ caller: NodeIdentity, _ body: [UInt8], _ respond: @escaping (HTTPResponse) -> Void
    ) -> Void

    /// Why ``nodes`` is nil.
    package var issuerObstacle: String {
        cluster.configuration.enrollment?.nodes == nil
            ? "the configuration of \(cluster.identity.node) has no `enrollment.nodes` (docs/operations/certificates.md)"
            : "\(cluster.identity.node) has not loaded its enrolled nodes; if this lasts, see its log"
    }

    /// After a restore, the store may revoke the certificate with which this member has started. It could not lead with that, and
    /// only the leader renews it.
    func reissueOwnCertificate() {
        guard let settings = cluster.configuration.enrollment, settings.nodes != nil,
            cluster.configuration.peers.registrar != nil
        else { return }
        let files = NodeFiles(
            cell: cluster.identity.cell,
            node: cluster.identity.node,
            trustDomain: cluster.configuration.trustDomain,
            peers: cluster.certificates,
            listeners: [],
            authority: settings
        )
        do {
            for event in try files.reissue(now: .system)?.peers ?? [] { event.write(to: cluster.log) }
        } catch {
            cluster.log.warning("the member cannot reissue its own certificate", metadata: ["reason": "\(error)"])
        }
    }

    /// Serves a path on the issuing cell to this node, and to enrolled nodes that are not revoked. The handler decides what a
    /// caller may ask for.
    package func serveNodes(_ path: String, _ handler: @escaping NodeHandler) {
        nodeHandlers[path] = handler
        cluster.routes[path] = { [weak self] request, reply in
            guard let self, let nodes else { return reply.send(AdminResponse.text(503, self?.issuerObstacle ?? "")) }
            let domain = cluster.configuration.trustDomain
            guard let caller = request.connection.clientIdentity.flatMap({ NodeIdentity($0, trustDomain: domain) }),
                caller.authority == domain, nodes.nodes(of: caller.cell).contains(caller.node)
            else {
                return reply.send(AdminResponse.text(403, "cell \(cluster.identity.cell) has not enrolled this node"))
            }
            handler(caller, request.body) { reply.send($0) }
        }
    }

    /// Calls a path of ``serveNodes(_:_:)`` on the leader of the issuing cell, which may be this node. It fails if none responds.
    package func askIssuer(
        _ path: String,
        _ body: [UInt8],
        timeout: Duration = .seconds(30),
        completion: @escaping (Result<HTTPResponse, JoinFailure>) -> Void
    ) {
        if cluster.configuration.enrollment?.nodes != nil {
            guard nodes != nil, let handler = nodeHandlers[path] else {
                return completion(.failure(JoinFailure(issuerObstacle)))
            }
            return handler(cluster.identity, body) { completion(.success($0)) }
        }
        guard let cell = cluster.configuration.peers.registrar?.cell else {
            return completion(.failure(JoinFailure("the configuration has no peers.enrolledBy")))
        }
        func ask(_ peers: ArraySlice<PeerAddress>, _ failures: [String]) {
            guard let peer = peers.first else {
                let reasons = failures.isEmpty ? "this node has never reached it" : failures.joined(separator: "; ")
                return completion(.failure(JoinFailure("the issuing cell \(cell) is unavailable: \(reasons)")))
            }
            links.exchange(body, path: path, with: peer, timeout: timeout) { result in
                switch result {
                case .failure(let error): ask(peers.dropFirst(), failures + ["\(peer.endpoint): \(error.message)"])
                // Also a leader that has only just taken over, and does not serve the path yet.
                case .success(let reply) where [404, 503].contains(reply.status):
                    ask(peers.dropFirst(), failures + ["\(peer.endpoint): it does not serve as the leader"])
                case .success(let reply): completion(.success(HTTPResponse(status: reply.status, body: reply.body)))
                }
            }
        }
        side.run { [files = cluster.certificates.files] in
            IssuerAddresses.read(beside: files)
        } then: { issuers in
            let peers = issuers.peers.sorted { $0.key < $1.key }.compactMap { uri, address in
                NodeEndpoint(text: address).map { PeerAddress(endpoint: $0, uri: uri) }
            }
            ask(peers[...], [])
        }
    }
}
