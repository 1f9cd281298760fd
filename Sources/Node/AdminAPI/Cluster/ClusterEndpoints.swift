import Cluster
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport

/// `GET /cluster`, `GET /cluster/events`, and the changes that `busbar cluster` makes by POST.
package final class ClusterEndpoints {
    package typealias RingChange = @Sendable (inout GossipKeyRing) throws -> Void

    /// Changes the key ring of the cell; nil for a lone node, which changes its file.
    package var changeSharedRing:
        ((@escaping RingChange, @escaping (Result<GossipKeyRing, any Error>) -> Void) -> Void)?
    private let cluster: ClusterNode

    package init(cluster: ClusterNode) {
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

    package var view: ClusterView { cluster.view(sharesKeys: changeSharedRing != nil) }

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
