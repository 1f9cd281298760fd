import AdminAPI
import Assembly
import EmbeddedStore
import Enrollment
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Rollouts
import RootKeys
import SansIO
import StorePorts
import TLS

extension NodeCore {
    /// Puts the revocations of edges and an edge's link settings in force, before the node talks to any peer.
    func openFleet(on eventLoop: any EventLoop) throws -> EventLoopFuture<Void> {
        guard let cluster else { return eventLoop.makeSucceededVoidFuture() }
        let node: ServingNode = ServingNode(
            router,
            storeKey: { [keys = admin.encryption?.keys] in keys?.status.key?.bytes },
            onSuperseded: { [data = configuration.dataDirectory] in Superseded(by: $0).enter(in: data, log: cluster.log)
            }
        )
        let fleet: FleetNode = try FleetNode(
            cluster,
            node: node,
            store: store,
            proxy: configuration.proxy,
            eventLoop: eventLoop
        )
        self.fleet = fleet
        fleet.facts.standby = configuration.offsite?.standby
        guard let reporter = fleet.reporter else { return fleet.loadRevocations() }
        let loaded = eventLoop.makePromise(of: Void.self)
        let brokers = SiteBrokers(parts.brokers, sources: parts.brokerSources, destinations: parts.brokerDestinations)
        let reconciler = Reconciler(router, front: front, sources: parts.webhookSources, brokers: brokers)
        reporter.loadAgent(reconciler, side: fleet.side) {
            loaded.completeWith($0.mapError { $0 })
        }
        return fleet.loadRevocations().and(loaded.futureResult).map { _ in }
    }

    /// Starts what needs to know the nodes of this cell: the fleet of edges, and the report of the load.
    package func serveFleet(file: String?, on eventLoop: any EventLoop, members: @escaping () -> [AdvertisedMember])
        -> EventLoopFuture<Void>
    {
        guard let fleet else { return eventLoop.makeSucceededVoidFuture() }
        fleet.serve(admin.routes)
        fleet.serveRollouts(admin.routes)
        serveAddresses(fleet)
        GroupEndpoints(fleet.plane).serve(admin.routes)
        admin.routes.serve(
            \.load,
            LoadEndpoint(cluster: fleet.cluster, tenants: admin.tenants, side: fleet.side, members: members).answer
        )
        admin.fleet = fleet
        fleet.reporter?.selfCheck.storeRefusal = { [store] in
            store.takesAppends ? nil : store.statistics.isFull ? .disk : .journal
        }
        fleet.reporter?.selfCheck.examine = { [weak self, side = fleet.side] send in
            self?.examine(file: file, side: side) { send($0.posted) }
        }
        let cluster = fleet.cluster.configuration
        GrantEndpoints(
            client: cluster.peers.registrar == nil
                ? nil : GrantClient(fleet, moves: parts.moves, readTenants: admin.tenants.readTenants),
            plane: fleet.plane,
            side: fleet.side
        ).serve(admin.routes)
        return fleet.start(members: members, audit: audit?.trail)
    }

    /// The same for a lone node.
    func serveFleet(file: String?, on eventLoop: any EventLoop, peerPort: Int?) throws -> EventLoopFuture<Void> {
        try PendingAddress.take(for: configuration)
        let (peers, name) = (configuration.cluster?.peers, configuration.node)
        let id = configuration.cluster?.enrollment == nil ? 0 : try InviterFile.id(in: configuration.dataDirectory)
        let endpoint = NodeEndpoint(
            host: peers?.advertiseHost ?? peers?.listener?.host ?? "",
            port: UInt16(clamping: peers?.advertisePort ?? peerPort ?? 0)
        )
        return serveFleet(file: file, on: eventLoop) { [certificates = cluster?.certificates] in
            [
                AdvertisedMember(
                    id: id,
                    name: name,
                    endpoint: endpoint,
                    certificate: certificates?.ownChain.first?.identity
                )
            ]
        }
    }
}
