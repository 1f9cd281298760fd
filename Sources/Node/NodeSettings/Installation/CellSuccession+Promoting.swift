import SansIO
import TLS

extension CellSuccession {
    /// The succession for a promotion of this node, signed with its certificate for peers if it has one.
    package init(promoting node: NodeConfiguration, to incarnation: Incarnation, now: Timestamp) throws {
        let peers: NodeConfiguration.Peers? = node.cluster?.peers
        let own: NodeEndpoint = NodeEndpoint(
            host: peers?.advertiseHost ?? peers?.listener?.host ?? "",
            port: UInt16(clamping: peers?.advertisePort ?? peers?.listener?.port ?? 0)
        )
        self.init(cell: node.cell, incarnation: incarnation, time: now, addresses: [own])
        guard let peers else { return }
        let store: CertificateStore = try CertificateStore(
            files: peers.certificateFiles,
            policy: peers.certificatePolicy
        )
        self = try signed(by: NodeTrustStore(store))
    }
}
