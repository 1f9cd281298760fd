import AWSWire
import Cluster
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO

/// The running node, as the control plane sees it. Belongs to the shard.
final class NodeView: ClusterViewPort {
    var listMembers: () -> [AdvertisedMember] = { [] }
    var listLabels: (_ edge: String) -> [String: String] = { _ in [:] }
    var trail: AuditTrail?
    /// The last report of each edge, by its URI.
    var contacts: [String: EdgeContact] = [:]
    private let cluster: ClusterNode

    init(_ cluster: ClusterNode) { self.cluster = cluster }

    var members: [AdvertisedMember] { listMembers() }

    var knownCells: [CellIdentity] {
        cluster.follower.cells.map(\.identity) + cluster.knownAccounts.compactMap(cluster.cell(hosting:))
    }

    func members(of cell: CellIdentity) -> [String] { cluster.follower[cell]?.members.map(\.identity.node) ?? [] }
    func hosts(_ account: AccountID) -> Bool { cluster.router.catalog.state.accounts.contains(account) }
    func cell(hosting account: AccountID) -> CellIdentity? { cluster.cell(hosting: account) }
    func accounts(ofEdge edge: NodeIdentity) -> [AccountID]? { cluster.uplinks.accounts(of: edge) }
    func labels(ofEdge name: String) -> [String: String] { listLabels(name) }

    func hasSeen(edge: NodeIdentity) -> Bool {
        contacts[edge.uri] != nil || accounts(ofEdge: edge) != nil
            || cluster.gossip?.driver.edgeViews.contains { $0.identity == edge } == true
    }

    func keyRing() throws -> String {
        guard let file = cluster.configuration.gossip?.keyRing else { throw JoinFailure(InvitationOrder.needsGossip) }
        return try GossipKeyRing.load(file).text
    }

    func noteRetention(hours: Int?, of accounts: [AccountID]) {
        cluster.router.context.edgeRetentions.note(hours: hours, of: accounts)
    }

    func audit(_ entry: TrustAudit, completion: @escaping () -> Void) {
        guard let trail else { return completion() }
        var record: AuditRecord = AuditRecord(
            time: cluster.router.clock.wall,
            source: AuditRecord.nodeSource,
            name: entry.name
        )
        record.address = entry.address
        record.parameters = entry.parameters
        guard let refusal = entry.refusal else { return trail.keep(record, completion: completion) }
        record.actor = .unknown(accessKeyID: nil)
        record.error = (String(refusal.status), String(decoding: refusal.body, as: UTF8.self))
        trail.keepAdminRefusal(record)
        completion()
    }

    func route(_ path: String, to handler: @escaping (HTTPRequest, any HTTPReply) -> Void) {
        cluster.routes[path] = handler
    }
}
