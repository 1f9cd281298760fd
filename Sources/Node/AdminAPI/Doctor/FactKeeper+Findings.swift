import EventModel
import Membership
import NodeSettings
import SansIO

extension FactKeeper {
    /// What `busbar doctor` says about the facts of a node, and about its gossip.
    package func findings(of node: String) -> [Finding] {
        var findings: [Finding] = []
        func warn(_ check: String, _ subject: String, _ problem: String, remedy: String) {
            findings.append(Finding(.warning, check, subject, problem, remedy: remedy))
        }
        for cell in lagging where revocations.set.lists.contains(where: { !$0.keys.isEmpty }) {
            warn(
                "revocation",
                cell.cell.cell,
                "it has not confirmed the revoked edges and nodes: \(cell.problem)",
                remedy:
                    "Bring it back."
            )
        }
        let remedy: String = "Check peers.roots, the clock and the disk of this node."
        if let problem = revocations.refusal ?? (revocations.hasFailedWrite ? "it is not stored yet" : nil) {
            warn("revocation", node, "a list of revoked edges: \(problem)", remedy: remedy)
        }
        if let problem = successions.refusal ?? (successions.hasFailedWrite ? "one is not stored yet" : nil) {
            warn("succession", node, "successions of cells: \(problem)", remedy: remedy)
        }
        for peer in blocked {
            warn(
                "gossip",
                peer.node.node,
                "it responds over TCP, but gossip gets no response from UDP \(peer.gossip)",
                remedy: "Allow UDP between the gossip ports of \(node) and \(peer.node.node), in both directions."
            )
        }
        return findings
    }
}
