import AdminAPI
import NodeRuntime
import NodeSettings
import NodeSupport
import SansIO
import TLS

/// The admin routes of ``JoinService``.
extension JoinService {
    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.invite) { [weak self] in try self?.invite($0, $1) }
        routes.serve(\.revokeToken) { [admissions] input, reply in
            try admissions.revokeTokens(input.invitation) {
                reply.conclude($0.map { ChangeView(done: true, text: $0) })
            }
        }
        routes.serve(\.revokeNode) { [admissions] input, reply in
            try admissions.revoke(input.node, force: input.force == true, isConfirmed: input.confirmed == true) {
                reply.conclude($0.map { ChangeView(done: true, text: $0) })
            }
        }
    }

    private func invite(_ input: InviteInput, _ reply: AdminReply<InviteView>) throws {
        guard InvitationOrder.lifetimes.contains(input.seconds) else { return reply.refuse(InviteInput.usage) }
        let cluster = setup.configuration.cluster
        if input.newCell != nil, cluster?.peers.registrar != nil, cluster?.gossip == nil {
            throw JoinFailure(InvitationOrder.needsGossip)
        }
        var order: NodeOrder = NodeOrder(node: input.node, seconds: input.seconds)
        order.takenNames = input.taken ?? []
        order.newCell = input.newCell
        order.address = input.address
        order.names = input.names
        order.sharedHosts = input.newCell == nil ? try sharedHosts() : []
        order.isGateway = input.gateway == true
        order.isRepeat = input.again == true
        order.invitedBy = reply.user
        try admissions.invite(order) { result in
            reply.conclude(Result { try InviteView(result.get(), node: input.node) })
        }
    }

    /// The names in the certificate of this member's listeners that are not its own address, such as that of a load balancer.
    private func sharedHosts() throws -> [String] {
        guard let file = setup.configuration.renewedListenerFiles?.certificateChainFile else { return [] }
        let leaf = try X509Certificate.parse(TextFile.read(file), name: file)[0]
        let cluster = setup.configuration.cluster
        let own =
            admissions.addresses.values.compactMap { NodeEndpoint(text: $0)?.host }
            + [cluster?.peers.advertiseHost, cluster?.gossip?.advertiseHost].compactMap { $0 }
        return (leaf.identity.dnsNames + leaf.ipAddresses).map(\.canonicalHost).filter {
            !own.map(\.canonicalHost).contains($0)
        }
    }
}
