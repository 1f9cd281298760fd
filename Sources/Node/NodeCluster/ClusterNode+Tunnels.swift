import Cluster
import EventModel

extension TunnelNode.Status {
    var link: AccountLink {
        .remote(cell: peer.cell, nodes: ["\(peer.node), in a tunnel through \(relay.node) of cell \(relay.cell)"])
    }

    /// The tunnel in `GET /cluster`.
    package var json: JSONValue { .object(["node": .string(peer.uri), "relay": .string(relay.uri)]) }
}
