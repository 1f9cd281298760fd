import EventModel
import Foundation
import NIOCore
import SansIO

/// The configuration and the secrets of the first node of a cell whose certificates come from a node CA.
package struct CellFounding: Sendable {
    package var layout: JoinLayout
    package var cell: String
    package var node: String
    package var trustDomain: String
    /// Where other nodes reach the peer listener.
    package var address: NodeEndpoint
    /// The IP address for gossip, which takes no host name.
    package var gossip: NodeEndpoint
    package var api: NodeEndpoint
    package var admin: NodeEndpoint = NodeEndpoint(host: "127.0.0.1", port: 9090)
    /// The peer listeners of other cells.
    package var seeds: [String] = []
    /// The name of the issuing cell, and its enrollment listeners.
    package var issuer: (cell: String, addresses: [String])
    package var isGateway: Bool = false
    /// The cells of a group are gateways, and relays because edges dial only the first.
    package var group: GroupSettings?
    /// Makes this the issuing cell.
    package var enrollment: (port: UInt16, certificateSeconds: Int?)?

    /// `ipAddress` is that of `address`. The API listens on port 443 and gossip on 7402, unless the caller changes that.
    package init(
        configuration: String,
        data: String?,
        cell: String,
        node: String,
        trustDomain: String,
        address: NodeEndpoint,
        ipAddress: String,
        issuer: (cell: String, addresses: [String])
    ) {
        layout = JoinLayout(enrolledAt: configuration, data: data)
        (self.cell, self.node, self.trustDomain, self.address, self.issuer) = (cell, node, trustDomain, address, issuer)
        gossip = NodeEndpoint(host: ipAddress, port: 7402)
        api = NodeEndpoint(host: ipAddress.contains(":") ? "::" : "0.0.0.0", port: 443)
    }

    /// A file beside the configuration, such as `/etc/busbar/hub.api.key`.
    package func beside(_ suffix: String) -> String { layout.beside(suffix) }

    /// A file that the node rewrites.
    package func inData(_ name: String) -> String { layout.inData(name) }

    /// The host of the listeners for other nodes.
    package var anyHost: String { gossip.host.contains(":") ? "::" : "0.0.0.0" }

    /// The files for the root key, the admin token and the sealing key.
    package var secretFiles: [String] { ["root.key", "admin.token", "identities.key"].map(beside) }

    /// The IP address at which other machines reach a host; nil if there is none.
    ///
    /// Debian resolves the name of a machine to a loopback address there, so such a result counts only for a loopback host.
    package static func ipAddress(of host: String) -> String? {
        if host.isAddress { return host }
        if HostCheck.isLoopback(host) { return "127.0.0.1" }
        let found = (try? SocketAddress.makeAddressResolvingHost(host, port: 1))?.ipAddress
        return found.flatMap { HostCheck.isLoopback($0) ? nil : $0 }
    }

    /// Whether a text is an IP address or a host name that can be in a certificate.
    package static func isHost(_ text: String) -> Bool { text.isHost }

    /// The text of the configuration file.
    package var configuration: String {
        func quoted(_ text: String) -> String { JSONValue.string(text).text }
        func list(_ texts: [String]) -> String { "[\(texts.map(quoted).joined(separator: ", "))]" }
        var text = """
            cell:
              name: \(quoted(cell))
              members: {\(quoted(node)): \(quoted("\(address)"))}  # the node records those that join
            node: \(quoted(node))
            data: \(quoted(layout.data))
            trustDomain: \(quoted(trustDomain))
            listeners:
              - host: \(quoted(api.host))
                port: \(api.port)
                tls: {certificate: \(quoted(inData("api.pem"))), key: \(quoted(beside("api.key")))}
            console: {sessionMinutes: 60}
            admin:
              host: \(quoted(admin.host))
              port: \(admin.port)
              users:
                - {name: admin, role: operator, tokenFile: \(quoted(beside("admin.token")))}
            identities:
              file: \(quoted(inData("identities.json")))
              sealingKeyFile: \(quoted(beside("identities.key")))
            encryption:
              rootKey: {file: \(quoted(beside("root.key")))}
            peers:
              host: \(quoted(anyHost))
              port: \(address.port)
              advertiseHost: \(quoted(address.host))
              certificate: \(quoted(layout.certificate))
              key: \(quoted(layout.key))
              roots: \(quoted(layout.roots))
              revocationLists: \(list([inData("revocations.pem")]))
              enrolledBy: {cell: \(quoted("\(trustDomain)/\(issuer.cell)")), addresses: \(list(issuer.addresses))}
            gossip:
              port: \(gossip.port)
              advertiseHost: \(quoted(gossip.host))
              keyRing: \(quoted(inData("gossip.keys")))

            """
        if !seeds.isEmpty { text += "  seeds: \(list(seeds))\n" }
        if isGateway || group != nil { text += "gateway: {enabled: true}\n" }
        if let group { text += "relay: {enabled: true}\n" + group.line }
        guard let enrollment else { return text }
        return text + """
            enrollment:
              port: \(enrollment.port)
              certificate: \(quoted(beside("edge-ca.pem")))
              key: \(quoted(beside("edge-ca.key")))
              nodes: {certificate: \(quoted(beside("node-ca.pem"))), key: \(quoted(beside("node-ca.key")))}

            """ + (enrollment.certificateSeconds.map { "  certificateSeconds: \($0)\n" } ?? "")
    }
}
