import Cluster
import EventModel
import Router
import TLS

extension TunnelNode {
    /// The tunnels of a real node. `tls` is the context of its peer links.
    static func make(
        _ identity: NodeIdentity,
        _ forwarder: PeerForwarder,
        _ router: EventRouter,
        _ certificates: CertificateStore,
        _ tls: TLSContext
    ) throws -> TunnelNode {
        TunnelNode(
            identity,
            forwarder: forwarder,
            seed: .random(in: 0 ... .max),
            makeCipher: try TunnelTLS.factory(certificates, client: tls),
            accounts: { [weak router] in router?.catalog.state.accounts ?? [] },
            onReachable: { [weak router] in router?.retryForwards(to: $0) }
        )
    }
}

extension TunnelNode.Status {
    var link: AccountLink {
        .remote(cell: peer.cell, nodes: ["\(peer.node), in a tunnel through \(relay.node) of cell \(relay.cell)"])
    }

    /// The tunnel in `GET /cluster`.
    package var json: JSONValue { .object(["node": .string(peer.uri), "relay": .string(relay.uri)]) }
}
