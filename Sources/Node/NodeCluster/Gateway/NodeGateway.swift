import AWSWire
import Cluster
import Gateway
import NIOCore
import NodeSettings
import NodeSupport
import PeerProtocol
import Router
import TLS
import Transport

/// Both gateway roles of a node in a cluster. It runs the requests that gateways relay, and is a gateway itself if so configured.
package final class NodeGateway {
    package let api: CellAPI
    package let host: GatewayHost
    /// Nil unless this node is a gateway.
    package private(set) var entrance: GatewayEntrance?
    /// The routes for this cell's standbys; nil unless this node is a gateway.
    package private(set) var routes: RoutePublisher?
    private var links: PeerLinks?

    package init?(_ configuration: NodeConfiguration, cluster: ClusterNode?, front: APIFront, eventLoop: any EventLoop)
        throws
    {
        guard let cluster else { return nil }
        api = CellAPI(
            front: front,
            router: cluster.router,
            limits: configuration.apiLimits,
            isMember: configuration.cellMembers != nil
        )
        api.accountsOfOfflineEdges = { [weak cluster] in cluster?.accountsOfOfflineEdges ?? [] }
        host = cluster.gateways
        host.api = api
        host.side = SideWork(eventLoop: eventLoop)
        host.findLoop = { ChannelLoop($0) }
        cluster.tunnels.acceptors[GatewayProtocol.channelPath] = host
        guard let settings = configuration.gateway else { return }
        let tls = try cluster.certificates.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        var random = SystemRandomNumberGenerator()
        let links = PeerLinks(eventLoop: eventLoop, tls: tls, settings: .gateway, seed: random.next())
        let directory: ClusterDirectory = ClusterDirectory(cluster)
        let driver: GatewayDriver = GatewayDriver(
            directory: directory,
            links: links,
            own: cluster.identity,
            trustDomain: cluster.configuration.trustDomain,
            releases: cluster.forwarder.releases,
            clock: cluster.router.clock,
            log: cluster.log
        ) { account, completion in
            cluster.tunnels.openChannel(path: GatewayProtocol.channelPath, to: account) {
                completion($0.mapError(DialFailure.init))
            }
        }
        driver.settings = settings
        driver.side = host.side
        routes = RoutePublisher(
            directory: directory,
            clock: cluster.router.clock,
            accounts: { cluster.knownAccounts },
            isLocal: { [api] in api.hosting(of: $0) != .absent }
        )
        self.links = links
        entrance = GatewayEntrance(driver, api: api, seed: random.next())
    }

    package func start() { entrance?.driver.start() }

    package func stop() {
        host.api = nil
        entrance?.driver.stop()
        _ = links?.close(within: .zero)
    }
}

extension ChannelLoop: HostLoop {}

extension DialFailure {
    fileprivate init(_ end: TunnelEnd) {
        switch end.code {
        case .unsupported: self.init(.unsupported, end.reason)
        case .untrusted: self.init(.rejected, end.reason)
        case .noRoute, .disabled, .unreachable, .quota: self.init(.unreachable, end.reason)
        }
    }
}
