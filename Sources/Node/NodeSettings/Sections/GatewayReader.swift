import Accounting
import Gateway

/// Reads the section `gateway`.
enum GatewayReader {
    /// Part of the warning about a node whose certificate lacks the gateway's name.
    static let lacksGrant: String = "is refused by other cells without a grant"

    /// Nil unless the gateway is enabled.
    static func read(_ reader: ConfigurationReader?, memory: MemoryPlan) -> GatewaySettings? {
        guard let reader else { return nil }
        var settings = GatewaySettings()
        settings.memoryBytes = memory.scaled(settings.memoryBytes, atLeast: 64 << 20)
        let isEnabled = reader.bool("enabled")
        if !reader.has("enabled") { reader.miss("enabled", "is missing: write true or false") }
        if let seconds = reader.integer("holdSeconds", in: 2...300) { settings.holdTime = .seconds(seconds) }
        if let megabytes = reader.integer("memoryMegabytes", in: 64...4_096) { settings.memoryBytes = megabytes << 20 }
        reader.finish()
        return isEnabled == true ? settings : nil
    }

    /// Checks that a gateway is a core node whose certificate other cells will accept.
    static func check(_ reader: ConfigurationReader, _ configuration: NodeConfiguration) {
        guard configuration.gateway != nil else { return }
        guard reader.has("peers") else {
            return reader.note("needs peers: a gateway relays to other cells", key: "gateway", unless: ["peers"])
        }
        guard let cluster = configuration.cluster else { return }
        guard cluster.role == .core else {
            return reader.note("is not possible on an edge, which does not know all cells", key: "gateway")
        }
        guard let identity = PeerCertificateCheck(cluster, cell: configuration.cell, node: configuration.node).identity,
            !GatewayProtocol.isGateway(identity, trustDomain: cluster.trustDomain)
        else { return }
        // The grant can end while the node is stopped, and the node must still start.
        guard cluster.peers.registrar == nil else {
            let advice: String = "run `busbar cell gateway \(configuration.cell)` in the issuing cell"
            return reader.warn("\(lacksGrant): \(advice)", key: "gateway")
        }
        let name = GatewayProtocol.certificateName(trustDomain: cluster.trustDomain)
        reader.note("needs the DNS name \(name) in the certificate of peers", key: "gateway")
    }
}
