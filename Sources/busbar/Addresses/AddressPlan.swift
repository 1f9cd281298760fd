import NodeSettings
import SansIO

/// What a new address of this machine would do to one cell.
struct AddressPlan {
    /// The peer listener of a node on another machine.
    struct Peer {
        let cell: String
        let node: String
        /// Its host, and the IP address of that.
        let hosts: Set<String>
        let port: UInt16
    }

    let cell: String
    let node: String
    let host: String
    let ipAddress: String
    /// The port of this node's peer listener.
    let port: UInt16?
    /// At the addresses that they have after `--member`.
    var peers: [Peer] = []
    /// Whether an interface of this machine has the new address.
    var isLocal: Bool = true
    /// Whether no interface has the present address either. The node is behind NAT then, or unreachable already.
    var isForwarded: Bool = false

    /// Throws if the change can never work.
    func make() throws -> ChangePlan {
        let owners: [Peer] = peers.filter { !$0.hosts.isDisjoint(with: [host, ipAddress]) }
        // Nodes can share a host, as behind NAT, but not a port.
        if let owner = owners.first(where: { $0.port == port && ($0.cell == cell || !isLocal) }) {
            let advice: String =
                owner.cell == cell
                ? " If \(owner.node) has moved, add --member \(owner.node)=HOST; if it is gone, remove it first." : ""
            throw JoinFailure(
                "\(host) is the address of \(owner.node) in cell \(owner.cell), so nobody would reach \(node) there. "
                    + "Run the command on the machine that has the address.\(advice) Nothing was changed"
            )
        }
        var plan: ChangePlan = ChangePlan()
        guard !isLocal else { return plan }
        let effect: String = "Unless it is forwarded here, as by NAT, nobody reaches \(node)"
        if let owner = owners.first, !isForwarded {
            plan.outages.append("\(host) belongs to the machine of \(owner.node). \(effect)")
        } else if isForwarded {
            plan.steps.append("Warning: \(ipAddress) is no address of this machine. \(effect)")
        } else {
            plan.missing.append("\(ipAddress) is no address of this machine. \(effect)")
        }
        return plan
    }
}
