import Cluster
import EventModel
import Explain
import Logging
import Membership
import NodeSettings
import Router
import SansIO
import TLS

/// Why the events of an edge do not flow, for `busbar explain` and `busbar doctor`.
extension FleetNode {
    private static let cloneRemedy: String =
        "Enroll each machine as an edge of its own (docs/operations/edge-enrollment.md#repair-clones)"
    private static let maximumFindings: Int = 20

    /// What the fleet adds to the description of the cell of a remote account.
    func lines(on account: AccountID) -> [String] {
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
        if let obstacle = reporter?.renewal?.obstacle, !cluster.dialled.contains(where: \.isUp) { return obstacle }
        let host = cluster.cell(hosting: account)
        let known = cluster.gossip?.driver.edgeViews.filter { $0.accounts.contains(account) } ?? []
        let records = enrollment?.registry.records.filter { $0.value.accounts.contains(account.description) } ?? [:]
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
        return nil
    }

    private func obstacle(of name: String, _ record: EdgeRecord) -> LinkObstacle? {
        if record.revoked != nil { return Self.revoked(name) }
        if cluster.uplinks.clones.contains(where: { $0.node.uri == record.uri }) {
            let problem = "the edge \(name) has clones, and the one that receives its events has just disconnected"
            return LinkObstacle(problem, remedy: Self.cloneRemedy)
        }
        guard let signer = try? enrollment?.signer.get() else {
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

    var cloneFindings: [Finding] {
        let remedy = Self.cloneRemedy + "."
        let findings = cluster.uplinks.clones.prefix(Self.maximumFindings).map { edge -> Finding in
            let kept = edge.kept.map { "the one at \($0) receives its events" } ?? "its events wait"
            let problem = "several machines run as this edge: \(kept); clones at \(edge.others.joined(separator: ", "))"
            return Finding(.error, "clone", edge.node.node, problem, remedy: remedy)
        }
        guard reporter?.isCloned == true else { return findings }
        let problem = "a clone runs as this edge too, and only one of them receives its events"
        return findings + [Finding(.error, "clone", cluster.identity.node, problem, remedy: remedy)]
    }

    func trustFindings(_ enrollment: EnrollmentService, _ signer: EdgeSigner) -> [Finding] {
        let cell = cluster.identity.cell
        if signer.isUnderFormerRoot {
            let problem =
                "the edge CA is signed by an earlier root than this node; removing that root cuts off all its edges"
            let remedy = "Sign it with the new root (docs/operations/edge-enrollment.md#change-the-root-ca)."
            return [Finding(.warning, "trust", cell, problem, remedy: remedy)]
        }
        let outdated = enrollment.registry.records.filter { signer.trust(of: $0.value) == .outdated }.keys.sorted()
        guard !outdated.isEmpty else { return [] }
        let problem = "edges have not followed the change of the roots or the edge CA: \(ShortList.text(outdated))"
        let remedy =
            "Bring them online before the next step of the change. `busbar doctor` on an edge shows why it cannot follow."
        return [Finding(.warning, "trust", cell, problem, remedy: remedy)]
    }

    /// The revoked edges for whose accounts events wait, and no other cell has taken over.
    func revokedFindings(_ enrollment: EnrollmentService) -> [Finding] {
        let waiting = cluster.router.eventsWaitingForOtherCells.filter { $0.value > 0 }
        let names = enrollment.registry.records.filter { name, record in
            record.revoked != nil
                && record.accounts.compactMap { AccountID($0) }.contains {
                    waiting[$0] != nil && cluster.cell(hosting: $0)?.cell ?? name == name
                }
        }.keys.sorted()
        guard !names.isEmpty else { return [] }
        let problem = "events wait for revoked edges: \(ShortList.text(names))"
        let remedy = "Enroll them again, or remove the targets that lead to their accounts."
        return [Finding(.warning, "revocation", cluster.identity.cell, problem, remedy: remedy)]
    }
}

extension ClusterNode {
    /// The accounts that this node's certificate covers.
    var ownScope: AccountScope {
        certificates.ownChain.first.map { AccountScope($0.identity, trustDomain: configuration.trustDomain) }
            ?? AccountScope()
    }
}

enum ShortList {
    /// The first names, and the number of the others.
    static func text(_ names: [String]) -> String {
        names.prefix(8).joined(separator: ", ") + (names.count > 8 ? " and \(names.count - 8) more" : "")
    }
}
