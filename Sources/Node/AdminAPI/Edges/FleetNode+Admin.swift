import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO
import TLS

/// `/edges`, `/registry` and `/gateways` of the admin API.
extension FleetNode {
    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.edges, list)
        routes.serve(\.examineEdge) { [self] in try examine($0, requireIssuer(), $1) }
        routes.serve(\.revocations) { [self] in $1.send(RevocationsView(lists: plane.relay.set.inForce.map(\.pem))) }
        routes.serve(\.inviteEdge, invite)
        routes.serve(\.revoke, revoke)
        routes.serve(\.registry) { [self] in $1.send(RegistryListing(entries: try requireIssuer().entries)) }
        routes.serve(\.gateway) { [plane] input, reply in
            try plane.requireIssuer().setGateway(input.cell, isGranted: input.revoke != true) { result in
                reply.conclude(result.map(GrantView.init))
            }
        }
    }

    private func requireIssuer() throws -> Issuer {
        guard let issuer else { throw AdminRefusal(plane.obstacle, status: 409) }
        return issuer
    }

    private func list(_: NoInput, _ reply: AdminReply<EdgeListing>) {
        guard issuer != nil || cluster.configuration.enrollment == nil else {
            return reply.refuse(plane.obstacle, status: 503)
        }
        // The operator may just have changed the roots or the CA, and waits for the edges to follow.
        guard let issuer else { return sendListing(reply) }
        issuer.rereadEdgeCA { [self] in plane.backlogs.refreshTotals { self.sendListing(reply) } }
    }

    private func sendListing(_ reply: AdminReply<EdgeListing>) {
        reply.send(on: side) { [survey] in survey.listing }
    }

    private func invite(_ body: EdgeInput, _ reply: AdminReply<InviteView>) throws {
        let issuer: Issuer = try requireIssuer()
        guard EdgeOrder.lifetimes.contains(body.seconds), body.accounts != nil || body.name != nil else {
            return reply.refuse(EdgeInput.usage)
        }
        var order: EdgeOrder = EdgeOrder(name: body.name, accounts: body.accounts, seconds: body.seconds)
        order.organization = body.organization
        order.seeds = body.seeds ?? []
        order.invitedBy = reply.user
        issuer.inviteEdge(order) { result in
            reply.conclude(Result { try InviteView(result.get().text()) })
        }
    }

    private func revoke(_ body: RevokeInput, _ reply: AdminReply<RevokeView>) {
        plane.revokeEdge(body.name, force: body.force == true) { result in
            reply.conclude(
                result.map {
                    RevokeView(name: body.name, wasEnrolled: $0.wasEnrolled, tokens: $0.tokens, warnings: $0.warnings)
                }
            )
        }
    }
}
