import Cluster
import EventModel
import Explain

extension ClusterNode {
    /// Lines about the cell of a remote account: its nodes, the state of the links to it, and the command to run on its nodes.
    package func lines(on account: AccountID) -> [String] {
        let cell = cell(hosting: account)
        let status = forwarder.cells.first { $0.cell == cell }
        var lines = RemoteAccountStatus(account: account, link: link(to: account), status: status).lines
        if let problem = clockCheck?.problem {
            lines.insert(UplinkObstacle.prefix + "\(problem). \(EdgeClockCheck.remedy)", at: 0)
        }
        guard let failure = tunnels.failure(of: account) else { return lines }
        return lines + ["the last attempt to open a tunnel failed: \(failure.message)"]
    }
}

struct RemoteAccountStatus {
    var account: AccountID
    var link: AccountLink
    /// The unfinished events and requests to the cell of the account; nil if nothing was sent to it lately.
    var status: Cluster.CellStatus?

    var lines: [String] {
        guard case .remote(let name, let nodes) = link else {
            return [
                "account \(account) is not hosted by this cell, and no cell is known to host it",
                "`busbar cluster members` and `busbar map` tell what is known here",
            ]
        }
        var lines = ["account \(account) is hosted by \(link.text)"]
        if let status {
            if status.hasUplink { lines.append("its uplink to this node is open") }
            lines.append("\(status.waiting) events wait for a request to it, \(status.requests) requests are in flight")
            if status.isCompressing { lines.append("what is sent there is compressed, where its nodes take that") }
            if let slowness = status.slowness { lines.append("the link is slow: \(slowness)") }
            if let trouble = status.trouble { lines.append("the way there is in trouble: \(trouble)") }
        } else {
            lines.append("nothing has been sent there recently")
        }
        // Nodes do not announce their admin addresses, only their names and peer listeners.
        let names = nodes.map { String($0.prefix { $0 != " " && $0 != "," }) }
        let host = names.isEmpty ? "a node of the cell \(name)" : names.joined(separator: " or ")
        lines.append("its policies and rules decide there: run the same command on \(host), with its own admin address")
        return lines
    }
}
