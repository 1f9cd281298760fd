import Gateway
import NodeCluster
import Replication
import SansIO
import Transport

extension CellSetup {
    /// Creates the gateway of a standby, which is idle until it gets settings. `links` lead to the other members.
    func makeGateway(front: CellFront, relay: CellRelay, links: any PeerLinkPort) throws -> StandbyGateway {
        let routes: StandbyRoutes = StandbyRoutes(links: links, clock: relay.clock)
        let driver: GatewayDriver = GatewayDriver(
            directory: routes,
            links: try makeLinks(on: shard, .gateway),
            own: identities.own,
            trustDomain: identities.trustDomain,
            clock: relay.clock,
            log: log
        ) { _, _ in
            preconditionFailure("a standby's routes have no tunnels")
        }
        driver.side = relay.side
        return StandbyGateway(driver, routes: routes, front: front, relay: relay, seed: .random(in: .min ... .max))
    }
}
