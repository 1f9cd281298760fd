import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import Router

/// What `busbar doctor` reports about clones, changes of trust and revoked edges.
extension FleetNode {
    private static let maximumFindings: Int = 20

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

    func trustFindings(_ issuer: Issuer, _ signer: Signer) -> [Finding] {
        let cell = cluster.identity.cell
        if signer.isUnderFormerRoot {
            let problem =
                "the edge CA is signed by an earlier root than this node; removing that root cuts off all its edges"
            let remedy = "Sign it with the new root (docs/reference/edges.md#a-new-ca)."
            return [Finding(.warning, "trust", cell, problem, remedy: remedy)]
        }
        let outdated = issuer.registry.edges.filter { signer.trust(of: $0.value) == .outdated }.keys.sorted()
        guard !outdated.isEmpty else { return [] }
        let problem = "edges have not followed the change of the roots or the edge CA: \(ShortList.text(outdated))"
        let remedy =
            "Bring them online before the next step of the change. `busbar doctor` on an edge shows why it cannot follow."
        return [Finding(.warning, "trust", cell, problem, remedy: remedy)]
    }

    /// The revoked edges for whose accounts events wait, and no other cell has taken over.
    func revokedFindings(_ issuer: Issuer) -> [Finding] {
        let waiting = cluster.router.eventsWaitingForOtherCells.filter { $0.value > 0 }
        let names = issuer.registry.edges.filter { name, record in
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
