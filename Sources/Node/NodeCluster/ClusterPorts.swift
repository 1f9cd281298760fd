import Assembly
import Cluster
import Compression
import EventModel
import NIOCore
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// The links of a node to other nodes, and the directories of accounts. They exist before the node is assembled.
package struct ClusterPorts {
    let configuration: NodeConfiguration.Cluster
    let certificates: CertificateStore
    let identity: NodeIdentity
    let tls: TLSContext
    let links: PeerLinks
    let rosterLinks: PeerLinks
    let economies: UplinkEconomies
    let configured: StaticDirectory
    let dialled: UplinkRoutes = UplinkRoutes()
    let learned: GossipDirectory = GossipDirectory()

    package init(
        _ configuration: NodeConfiguration.Cluster,
        proxy: ProxySettings,
        certificates: CertificateStore,
        eventLoop: any EventLoop,
        clock: any ClockPort
    ) throws {
        guard let uri = certificates.ownChain.first?.identity.uris.first, let identity = NodeIdentity(uri: uri) else {
            throw StartFailure(description: "the certificate of peers names no node")
        }
        (self.configuration, self.certificates, self.identity) = (configuration, certificates, identity)
        tls = try certificates.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        // Core cells dial each other and gossip over UDP, so they need direct routes anyway.
        let selector = configuration.role == .edge ? proxy.forConfiguredServers : nil
        var random = SystemRandomNumberGenerator()
        links = PeerLinks(
            eventLoop: eventLoop,
            tls: tls,
            settings: configuration.linkSettings,
            seed: random.next(),
            proxy: selector
        )
        rosterLinks = PeerLinks(
            eventLoop: eventLoop,
            tls: tls,
            settings: configuration.rosterLinkSettings,
            seed: random.next(),
            proxy: selector
        )
        economies = UplinkEconomies(configuration, clock: clock)
        configured = StaticDirectory(configuration.routes)
    }

    package var network: PeerNetwork {
        PeerNetwork(
            links: links,
            directory: LayeredDirectory([configured, dialled, learned]),
            settings: configuration.forwarderSettings,
            compressor: ZlibCompressor(),
            dialled: dialled,
            economy: economies.accepted
        )
    }
}
