import Assembly
import Cluster
import Delivery
import EventModel
import MemoryNode
import RetryControl
import Router
import SansIO
import Simulation

/// A whole `AssembledNode` on the store, the links and the routes of a leader. It hosts the first account of its cell.
final class RouterNode {
    let parts: AssembledNode
    let account: AccountID

    /// The cells that run one.
    static let cells: [String] = [Installation.issuingCell, "east"]

    /// The first account of such a cell, which never moves.
    static func account(of cell: String) -> AccountID? {
        cells.firstIndex(of: cell).flatMap { AccountID("10000000000\($0)") }
    }

    init?(for leader: Leadership) {
        guard let account = Self.account(of: leader.site.name) else { return nil }
        self.account = account
        var network: MemoryNetwork = MemoryNetwork(of: leader.process.identity.uri, links: leader.links)
        network.directory = leader.cluster
        var environment: MemoryEnvironment = MemoryEnvironment(
            clock: leader.clock,
            store: leader.store,
            seed: leader.clock.machine.generator.next()
        )
        environment.network = network
        var settings: AssemblySettings = AssemblySettings()
        settings.router.peers = PeerSettings(trustDomain: Installation.trustDomain)
        settings.router.delivery.backoff = RetryBackoff(base: .seconds(1), cap: .seconds(10))
        settings.router.delivery.breaker = CircuitBreaker.Settings(openTimeCap: .seconds(10))
        parts = AssembledNode(hosting: [account], settings, in: environment)
    }
}
