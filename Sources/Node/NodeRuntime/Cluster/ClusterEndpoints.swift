import Cluster
import EventModel
import Membership
import NodeSettings
import Queues
import Replication
import Router
import SansIO

/// `GET /cluster`, `GET /cluster/events`, and the changes that `busbar cluster` makes by POST.
final class ClusterEndpoints {
    typealias RingChange = @Sendable (inout GossipKeyRing) throws -> Void

    /// Changes the key ring of the cell; nil for a lone node, which changes its file.
    var changeSharedRing: ((@escaping RingChange, @escaping (Result<GossipKeyRing, any Error>) -> Void) -> Void)?
    private let cluster: ClusterNode
    /// The most accounts in `GET /cluster`; every account also has its own path.
    private static let shownAccounts = 1000

    init(cluster: ClusterNode) {
        self.cluster = cluster
    }

    func serve(_ routes: AdminDispatcher) {
        routes.refuse(below: \.cluster, "there is no such page", status: 404)
        routes.serve(\.cluster) { [self] in $1.send(view) }
        routes.serve(\.changes) { [self] in $1.send(try gossip().recent.events(after: $0.after)) }
        routes.serve(\.host) { [self] in $1.send(try host(of: $0)) }
        routes.serve(\.changeRing, changeKeys)
        routes.serve(\.leave) { [self] _, reply in
            _ = try gossip()
            cluster.leave { reply.send(["left": true]) }
        }
    }

    var view: ClusterView {
        let signs = ClusterSigns(of: cluster, waiting: cluster.router.eventsWaitingForOtherCells)
        let (domain, role) = (cluster.configuration.trustDomain, cluster.configuration.role.rawValue)
        var view = ClusterView(node: cluster.identity.uri, trustDomain: domain, role: role)
        (view.links, view.uplinks) = (cluster.forwarder.cells.map(\.view), signs.uplinkViews)
        (view.tunnels, view.remoteCells) = (cluster.tunnels.outbound.map(\.json), cluster.follower.cells.map(\.view))
        let dialled = cluster.dialled.map { $0.view(hosting: $0.peer.map(cluster.dialledAccounts.accounts) ?? []) }
        view.dialled = dialled.isEmpty ? nil : dialled
        view.slowedAccounts = cluster.receiver.slowedAccounts.map { account, entries in
            .object(["account": .string(account.description), "entries": .integer(Int64(clamping: entries))])
        }
        guard let gossip = cluster.gossip else { return view }
        let (driver, directory) = (gossip.driver, gossip.driver.directory)
        (view.present, view.leaves, view.localHealth) = (driver.presentCount, driver.edgeCount, Int(driver.localHealth))
        view.view = String(driver.viewFingerprint, radix: 16)
        (view.members, view.edges) = (driver.members.map(signs.view), driver.edgeViews.map(signs.view))
        (view.unknownKeys, view.accountCount) = (signs.unknownKeyViews, directory.accountCount)
        view.accounts = directory.accounts.prefix(Self.shownAccounts).compactMap { account in
            directory.entry(for: account).map { .object($0.json(account: account)) }
        }
        (view.sharesKeys, view.keys) = (changeSharedRing != nil, gossip.sealer.ring.keys.map(\.name))
        return view
    }

    private func host(of account: AccountID) throws -> JSONObject {
        guard let (entry, isHeldDead) = try gossip().driver.host(of: account) else {
            return ["account": .string(account.description)]
        }
        var answer = entry.json(account: account)
        answer["isHeldDead"] = .bool(isHeldDead)
        return answer
    }

    private func gossip() throws -> GossipNode {
        guard let gossip = cluster.gossip else { throw AdminRefusal("this node takes no part in gossip") }
        return gossip
    }

    private func changeKeys(_ step: RingInput, _ reply: AdminReply<JSONObject>) throws {
        let gossip = try self.gossip()
        guard let file = cluster.configuration.gossip?.keyRing else { throw AdminRefusal("there is no key ring") }
        let change = try Self.ringChange(step)
        let respond = { (result: Result<GossipKeyRing, any Error>) in
            switch result {
            case .success(let ring): reply.send(["keys": .array(ring.keys.map { .string($0.name) })])
            case .failure(let error): reply.refuse("\(error)")
            }
        }
        if let changeSharedRing { return changeSharedRing(change, respond) }
        respond(
            Result {
                // The file is read again, because someone may have changed it.
                var ring = try GossipKeyRing.load(file)
                try change(&ring)
                try ring.save(file)
                try gossip.use(ring)
                return ring
            }
        )
    }

    private static func ringChange(_ step: RingInput) throws -> RingChange {
        if let text = step.add {
            guard let key = GossipKeyRing.key(hexadecimal: text) else {
                throw AdminRefusal("add must be 64 hexadecimal digits")
            }
            return { try $0.add(key.bytes) }
        }
        if let name = step.use, let number = UInt32(name, radix: 16) { return { try $0.use(number) } }
        if let name = step.remove, let number = UInt32(name, radix: 16) { return { try $0.remove(number) } }
        throw AdminRefusal("the body must have add, use or remove")
    }
}

extension Cluster.CellStatus {
    fileprivate var view: ClusterView.Link {
        .init(
            cell: cell.description,
            waiting: waiting,
            requests: requests,
            allowedRequests: allowedRequests,
            hasUplink: hasUplink,
            isCompressing: isCompressing,
            trouble: trouble,
            slowness: slowness
        )
    }
}
