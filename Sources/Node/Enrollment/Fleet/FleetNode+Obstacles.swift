import Cluster
import EventModel
import Explain
import Logging
import Membership
import NodeCluster
import NodeSettings
import TLS

/// Why the events of an edge do not flow.
extension FleetNode {
    package static let cloneRemedy: String =
        "Enroll each machine as an edge of its own (docs/operations/edges.md#repair-clones)"

    /// What the fleet adds to the description of the cell of a remote account.
    package func lines(on account: AccountID) -> [String] {
        guard let host = cluster.uplinks.cell(hosting: account) else {
            return (obstacle(to: account).map { [$0.line] } ?? []) + ownCloneLines
        }
        return cluster.uplinks.clones.filter { CellIdentity(of: $0.node) == host }.map {
            "\($0.others.count + 1) machines run as the edge \($0.node.node), and only one of these clones receives its events"
        }
    }

    private var ownCloneLines: [String] {
        reporter?.isCloned == true ? ["this edge has a clone, which may receive the events for its accounts"] : []
    }

    private func obstacle(to account: AccountID) -> LinkObstacle? {
        if let obstacle = reporter?.renewal?.obstacle, !cluster.dialled.contains(where: \.isUp) {
            return LinkObstacle(obstacle.problem, remedy: obstacle.remedy)
        }
        let host = cluster.cell(hosting: account)
        let known = cluster.gossip?.driver.edgeViews.filter { $0.accounts.contains(account) } ?? []
        let records = issuer?.registry.edges.filter { $0.value.accounts.contains(account.description) } ?? [:]
        // An edge that is not revoked has succeeded the others.
        if let (name, record) = records.min(by: { $0.value.revoked ?? 0 < $1.value.revoked ?? 0 }),
            host == nil || host?.cell == name, let obstacle = obstacle(of: name, record)
        {
            return obstacle
        }
        for edge in known where host == nil || host == CellIdentity(of: edge.identity) {
            switch cluster.gossip?.credentials.certificate(edge.certificate)?.standing {
            case .revoked: return Self.revoked(edge.identity.node)
            case .untrusted: return Self.outdated(edge.identity.node)
            default: continue
            }
        }
        guard host == nil, let name = records.filter({ $0.value.revoked == nil }).keys.min() else { return nil }
        return LinkObstacle(
            "the edge \(name), which hosts the account, is not connected",
            remedy: "check its power and its network, and run `busbar doctor` there"
        )
    }

    private func obstacle(of name: String, _ record: Enrollee) -> LinkObstacle? {
        if record.revoked != nil { return Self.revoked(name) }
        if cluster.uplinks.clones.contains(where: { $0.node.uri == record.uri }) {
            let problem = "the edge \(name) has clones, and the one that receives its events has just disconnected"
            return LinkObstacle(problem, remedy: Self.cloneRemedy)
        }
        guard let signer = issuer?.usableSigner(.edge) else {
            let problem = "the edge \(name) is not connected, and the edge CA of this cell cannot be used"
            return LinkObstacle(problem, remedy: "run `busbar doctor` in this cell, and correct the edge CA")
        }
        return signer.trust(of: record) == .outdated ? Self.outdated(name) : nil
    }

    private static func revoked(_ name: String) -> LinkObstacle {
        LinkObstacle("the edge \(name) is revoked", remedy: "enroll it again with `busbar edge invite`")
    }

    private static func outdated(_ name: String) -> LinkObstacle {
        LinkObstacle(
            "the edge \(name) is not connected, and has not followed a change of the CAs",
            remedy: "bring it online, and run `busbar doctor` there if it does not connect within two minutes"
        )
    }

    /// Logs edges that have got or lost clones, and returns the present ones.
    func logClones(since known: Set<NodeIdentity>) -> Set<NodeIdentity> {
        let clones = cluster.uplinks.clones
        for edge in clones where !known.contains(edge.node) {
            let others = edge.others.joined(separator: " ")
            cluster.log.error(
                "an edge has clones, and only one of them receives its events",
                metadata: ["peer": "\(edge.node)", "kept": "\(edge.kept ?? "")", "others": "\(others)"]
            )
        }
        let present = Set(clones.map(\.node))
        for node in known.subtracting(present).sorted() {
            cluster.log.notice("no clone of an edge is connected any more", metadata: ["peer": "\(node)"])
        }
        return present
    }
}
