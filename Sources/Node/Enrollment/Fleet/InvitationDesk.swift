import AWSWire
import Cluster
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO
import StorePorts
import TLS

/// The leader of the issuing cell's part in joining: it takes the orders of all cells' leaders, and redeems tokens for
/// certificates. Belongs to the shard.
package final class InvitationDesk {
    private unowned let fleet: FleetNode
    private let store: any StorePort
    private var tokens: NodeTokens
    /// A request takes milliseconds of the shard, and needs no certificate.
    private var budget: RateBudget = RateBudget(capacity: 10, window: .milliseconds(200))

    package static let prefix: String = Invitations.Kind.node.prefix

    /// Serves the peer route and the enrollment listener of `fleet`. `entries` are those with ``prefix``.
    package static func open(on fleet: FleetNode, store: any StorePort, entries: [ConfigurationEntry]) {
        let desk = InvitationDesk(fleet, store: store, entries: entries)
        fleet.invitationDesk = desk
        fleet.serveNodes(InvitationOrder.path) { desk.take($1, from: $0, respond: $2) }
    }

    private init(_ fleet: FleetNode, store: any StorePort, entries: [ConfigurationEntry]) {
        (self.fleet, self.store) = (fleet, store)
        tokens = NodeTokens(invitations: Invitations(entries, members: fleet.members().map(\.id), kind: .node))
    }

    private func present() throws -> (NodeIssuer, NodeTokens.Issuer) {
        guard let nodes = fleet.nodes else { throw NodeIssuer.Unavailable(description: fleet.issuerObstacle) }
        let issuer = NodeTokens.Issuer(
            identity: fleet.cluster.identity,
            ids: fleet.members().map(\.id),
            addresses: nodes.addresses,
            roots: try nodes.policy().certifier.roots,
            nodes: nodes.records.values.filter { $0.revoked == nil }.map { ($0.cell, $0.node, $0.hosts) },
            now: nodes.clock.wall
        )
        return (nodes, issuer)
    }

    private static func response(to error: any Error) -> HTTPResponse {
        AdminResponse.text(
            error is NodeIssuer.Unavailable || error is StoreError ? 503 : JoinRequest.refusedStatus,
            "\(error)"
        )
    }

    private func take(_ body: [UInt8], from caller: NodeIdentity, respond: @escaping (HTTPResponse) -> Void) {
        let finish = { (outcome: InvitationOrder.Outcome, error: (any Error)?) in
            respond(error.map(Self.response) ?? HTTPResponse(status: 200, body: outcome.jsonBytes))
        }
        do {
            let (nodes, issuer) = try present()
            switch InvitationOrder(untrustedJSON: body) {
            case nil: throw JoinFailure("the issuing cell does not know this request; upgrade it")
            case .invite(let order)?:
                try nodes.policy().certifier.check(hosts: order.hosts + [order.address ?? "127.0.0.1"])
                if order.members.isEmpty { try checkIsUnknown(order.cell, nodes) }
                var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
                let (token, changes) = try tokens.invite(order, from: caller.cell, issuer, using: &random)
                save(changes) { finish(InvitationOrder.Outcome(token: token), $0) }
            case .revokeTokens(let key)?:
                let (outcome, changes) = try tokens.revoke(key, from: caller.cell, issuer)
                save(changes) { finish(outcome, $0) }
            case .revoke(let cell, let node, let force)?:
                try NodeTokens.authorize(caller.cell, for: cell, issuer)
                // The tokens come first: a spare one would enroll the name again.
                let (outcome, changes) = try tokens.revoke("\(cell)/\(node)", from: caller.cell, issuer)
                guard force || !outcome.revoked.isEmpty || nodes.records["\(cell)/\(node)"] != nil else {
                    throw JoinFailure(
                        "cell \(issuer.identity.cell) has not enrolled \(cell)/\(node). Name a node of another cell as CELL/NODE; "
                            + "if a restore has lost the record, add --force"
                    )
                }
                save(try changes + tokens.revokeUnused(knownTo: cell, issuer)) { error in
                    if let error { return finish(outcome, error) }
                    nodes.revoke(cell: cell, node: node) { finish(outcome, $0) }
                }
            }
        } catch {
            respond(Self.response(to: error))
        }
    }

    /// Refuses the name of a cell whose certificates come from another CA. The new one could speak for it.
    private func checkIsUnknown(_ cell: String, _ nodes: NodeIssuer) throws {
        let cluster = fleet.cluster
        let known = cluster.follower.cells.map(\.identity) + cluster.knownAccounts.compactMap(cluster.cell(hosting:))
        guard known.contains(where: { $0.cell == cell }), !nodes.records.values.contains(where: { $0.cell == cell })
        else { return }
        throw JoinFailure("a cell or edge named \(cell) exists; choose another name")
    }

    private func save(_ changes: [ConfigurationChange], completion: @escaping ((any Error)?) -> Void) {
        guard !changes.isEmpty else { return completion(nil) }
        store.configure(changes) { result in
            if case .failure(let error) = result { completion(error) } else { completion(nil) }
        }
    }

    /// Responds to a ``NodeEnrollmentRequest``. A refusal does not spend the token.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard budget.spend(now: UInt64(clamping: fleet.cluster.router.clock.uptime.milliseconds) * 1_000_000) else {
            return reply.send(AdminResponse.text(503, "too many nodes are asking for certificates"))
        }
        let body = NodeEnrollmentRequest(untrustedJSON: request.body)
        let respond = audited(request, token: body.flatMap { try? JoinToken(text: $0.token) }, reply)
        do {
            guard let body else { throw JoinFailure("the request is malformed") }
            let (nodes, issuer) = try present()
            let (peer, api) = (try SigningRequest(pem: body.peer), try SigningRequest(pem: body.api))
            let caller = request.connection.callerHost
            let admitted = try tokens.admit(body, key: peer.keyID, callerHost: caller, issuer)
            let application = NodeApplication(
                cell: admitted.cell,
                node: admitted.node,
                peer: peer,
                api: api,
                hosts: admitted.hosts
            )
            try nodes.check(application)
            let ring = admitted.isFirst ? try keyRing() : nil
            let seeds = admitted.isFirst ? fleet.members().map { "\($0.endpoint)" }.sorted() : []
            nodes.enroll(application, storing: try tokens.spend(body.token, key: peer.keyID, admitted, now: issuer.now))
            {
                respond(
                    $0.map {
                        NodeEnrollmentRequest.Response(
                            credentials: $0,
                            host: admitted.host,
                            callerHost: caller,
                            keyRing: ring,
                            seeds: seeds
                        )
                    }
                )
            }
        } catch {
            respond(.failure(error))
        }
    }

    private func keyRing() throws -> String {
        guard let file = fleet.cluster.configuration.gossip?.keyRing else {
            throw JoinFailure(InvitationOrder.needsGossip)
        }
        return try GossipKeyRing.load(file).text
    }

    /// Returns a function that records a result in the audit log, and then sends it.
    private func audited(_ request: HTTPRequest, token: JoinToken?, _ reply: any HTTPReply)
        -> (Result<NodeEnrollmentRequest.Response, any Error>) -> Void
    {
        let audit = fleet.nodes?.audit
        var record = AuditRecord(
            time: fleet.cluster.router.clock.wall,
            source: AuditRecord.nodeSource,
            name: "EnrollNode"
        )
        let invitation = token.flatMap { tokens.invitations[$0.id] }
        (record.address, record.parameters) = (request.connection.remoteAddress, [:])
        record.parameters?["invitation"] = token.map { .string($0.id) }
        record.parameters?["node"] = invitation?.node.map(JSONValue.string)
        record.parameters?["invitedBy"] = invitation?.invitedBy.map(JSONValue.string)
        return { [weak nodes = fleet.nodes] result in
            switch result {
            case .success(let response):
                let send = { reply.send(HTTPResponse(status: 200, body: response.jsonBytes)) }
                if let audit { audit.keep(record, completion: send) } else { send() }
            case .failure(let error):
                let response = Self.response(to: error)
                nodes?.outcomes[.refused, default: 0] += 1
                (record.actor, record.error) = (.unknown(accessKeyID: nil), (String(response.status), "\(error)"))
                audit?.keepAdminRefusal(record)
                reply.send(response)
            }
        }
    }
}

extension FleetNode {
    /// Sends an order to the issuing cell. A refusal has status 409, and a failure that may pass has 503.
    package func send(
        _ order: InvitationOrder,
        completion: @escaping (Result<InvitationOrder.Outcome, AdminRefusal>) -> Void
    ) {
        askIssuer(InvitationOrder.path, order.jsonBytes) { result in
            switch result {
            case .failure(let error): completion(.failure(AdminRefusal(error.description, status: 503)))
            case .success(let reply):
                if reply.status == 200, let outcome = InvitationOrder.Outcome(untrustedJSON: reply.body) {
                    return completion(.success(outcome))
                }
                let text = String(decoding: reply.body, as: UTF8.self).split(whereSeparator: \.isNewline).joined(
                    separator: " "
                )
                completion(.failure(AdminRefusal(text, status: reply.status == 503 ? 503 : 409)))
            }
        }
    }
}
