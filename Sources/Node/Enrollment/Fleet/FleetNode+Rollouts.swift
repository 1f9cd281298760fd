import AWSWire
import Cluster
import EventModel
import Logging
import NodeCluster
import NodeSettings
import NodeSupport
import Rollouts
import Router
import SansIO

/// Connects the ``RolloutService`` with the enrolled edges.
extension FleetNode {
    func startRollouts(_ issuer: Issuer, completion: @escaping () -> Void) {
        let service = RolloutService(for: issuer, of: plane, store: cluster.router.context.store) { [cluster] in
            cluster.uplinks.nodes.map(\.node)
        }
        service.onOffers = { [cluster] names in
            for node in names.compactMap({ issuer.registry.edges[$0].flatMap { NodeIdentity(uri: $0.uri) } }) {
                cluster.uplinks.requestReport(from: node)
            }
        }
        service.onEnd = { [weak self] in self?.record($1, of: $0) }
        view.listLabels = { [weak service] in service?.plan?.edges[$0]?.labels ?? [:] }
        service.lacksDestination = cluster.router.lacks
        rollouts = service
        service.start { [log = cluster.log] in
            if let problem = service.problem {
                log.error("the fleet's templates cannot be read", metadata: ["error": "\(problem)"])
            }
            completion()
        }
    }

    /// The name of an edge, if this cell has enrolled it and not revoked it.
    func enrolledName(of node: NodeIdentity) -> String? { plane.enrollment(of: node)?.id }

    /// Completes with whether the edge can be told what it shall have. If not, it asks again and holds its backlog.
    func consultRollouts(_ report: EdgeReport, of node: NodeIdentity, completion: @escaping (Bool) -> Void) {
        var status: FleetStatus = report.fleet ?? .unmanaged
        status.unknownAccounts = unhosted(reported: status.unknownAccounts).flatMap { $0.isEmpty ? nil : $0 }
        let isManaged = status.outcome != .unmanaged
        guard let rollouts, let name = enrolledName(of: node) else { return completion(!isLoading || !isManaged) }
        // A plan that cannot be read or stored must not hold up renewals and revocations.
        rollouts.take(status, from: name) { completion($0 || !isManaged || rollouts.problem != nil) }
    }

    /// A report can overtake the greeting in which the edge names its accounts, so they come from the registry.
    func watchBacklog(_ report: EdgeReport, of node: NodeIdentity) {
        guard let name = enrolledName(of: node), let status = report.fleet else { return }
        let accounts: [AccountID] = issuer?.registry.edges[name]?.accounts.compactMap { AccountID($0) } ?? []
        backlogs.take(status, offer: rollouts?.offer(to: name), of: node, hosting: accounts)
    }

    /// Responds at ``FleetOffer/path``.
    func sendState(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let certificate = request.connection.clientIdentity,
            let node = NodeIdentity(certificate, trustDomain: cluster.configuration.trustDomain)
        else { return reply.send(HTTPResponse(status: 400)) }
        guard !isLoading else { return reply.send(HTTPResponse(status: 503)) }
        guard let rollouts, let name = enrolledName(of: node) else { return reply.send(HTTPResponse(status: 204)) }
        // One edge cannot keep the threads beside the shard busy.
        guard fetching.insert(name).inserted else { return reply.send(HTTPResponse(status: 503)) }
        rollouts.fetch(for: name) { [self] bytes in
            fetching.remove(name)
            reply.send(HTTPResponse(status: bytes == nil ? 204 : 200, body: bytes ?? []))
        }
    }

    /// Logs and audits the end of a rollout.
    private func record(_ rollout: FleetPlan.Rollout, of template: String) {
        var metadata: Logger.Metadata = ["template": "\(template)", "revision": "\(rollout.revision)"]
        let name = rollout.error == nil ? "CompleteRollout" : "StopRollout"
        var entry = AuditRecord(time: cluster.router.clock.wall, source: AuditRecord.nodeSource, name: name)
        entry.parameters = ["template": .string(template), "revision": .integer(rollout.revision)]
        entry.parameters?["reason"] = rollout.error.map(JSONValue.string)
        view.trail?.keep(entry)
        guard let error = rollout.error else { return cluster.log.notice("a rollout is complete", metadata: metadata) }
        metadata["error"] = "\(error)"
        cluster.log.warning("a rollout has stopped", metadata: metadata)
    }
}
