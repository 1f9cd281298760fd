import Assembly
import Cluster
import EventModel
import SansIO

/// How a node in the simulator or a test reaches other cells.
package struct MemoryNetwork: PeerNetwork {
    package let identity: NodeIdentity
    package let links: any PeerLinkPort
    package var rosterLinks: any PeerLinkPort { links }
    package var directory: any RouteDirectory = StaticDirectory()
    package var settings: ForwarderSettings
    package var compressor: (any CompressionPort)?
    package var uplinkSeeds: [PeerAddress]?
    package let dialled: UplinkRoutes = UplinkRoutes()
    package var economies: UplinkEconomies?
    package var tunnelCipher: TunnelCipher.Factory?

    /// `uri` names the node, and its authority is the trust domain.
    package init(of uri: String, links: any PeerLinkPort) {
        guard let identity = NodeIdentity(uri: uri) else { preconditionFailure("\(uri) names no node") }
        (self.identity, self.links, settings) = (identity, links, ForwarderSettings(trustDomain: identity.authority))
    }
}
