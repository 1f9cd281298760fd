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
package struct ClusterPorts: PeerNetwork {
    let configuration: NodeConfiguration.Cluster
    let certificates: CertificateStore
    package let identity: NodeIdentity
    let peerLinks: PeerLinks
    let followerLinks: PeerLinks
    package let tunnelCipher: TunnelCipher.Factory?
    package let economies: UplinkEconomies?
    package let compressor: (any CompressionPort)? = ZlibCompressor()
    let configured: StaticDirectory
    package let dialled: UplinkRoutes = UplinkRoutes()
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
        let tls = try certificates.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        // Core cells dial each other and gossip over UDP, so they need direct routes anyway.
        let selector = configuration.role == .edge ? proxy.forConfiguredServers : nil
        var random = SystemRandomNumberGenerator()
        peerLinks = PeerLinks(
            eventLoop: eventLoop,
            tls: tls,
            settings: configuration.linkSettings,
            seed: random.next(),
            proxy: selector
        )
        followerLinks = PeerLinks(
            eventLoop: eventLoop,
            tls: tls,
            settings: configuration.rosterLinkSettings,
            seed: random.next(),
            proxy: selector
        )
        tunnelCipher = try TunnelTLS.factory(certificates, client: tls)
        economies = configuration.economies(clock: clock)
        configured = StaticDirectory(configuration.routes)
    }

    package var links: any PeerLinkPort { peerLinks }
    package var rosterLinks: any PeerLinkPort { followerLinks }
    package var directory: any RouteDirectory { LayeredDirectory([configured, dialled, learned]) }
    package var settings: ForwarderSettings { configuration.forwarderSettings }
    package var uplinkSeeds: [PeerAddress]? { configuration.uplink?.seeds.map { PeerAddress(endpoint: $0, uri: nil) } }
}
