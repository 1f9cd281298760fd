import AccountMigration
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// Connects the ``GrantReporter`` with the accounts of this cell and their moves. Belongs to the leader's shard.
package final class GrantClient: MoveGrantor {
    package typealias TenantReader = (@escaping (Result<TenantBook, any Error>) -> Void) -> Void

    private weak var fleet: FleetNode?
    private weak var moves: AccountMoves?
    private let readTenants: TenantReader

    private static let interval: Duration = .seconds(1)

    package init(_ fleet: FleetNode, moves: AccountMoves, readTenants: @escaping TenantReader) {
        (self.fleet, self.moves, self.readTenants) = (fleet, moves, readTenants)
        moves.grantor = self
        tick()
    }

    /// Completes with the nodes that lack their new certificates.
    package func claim(_ claim: GrantRequest.Claim, completion: @escaping (Result<[String], JoinFailure>) -> Void) {
        guard let fleet else { return completion(.failure(JoinFailure("the node is stopping"))) }
        fleet.plane.grants.claim(claim, completion: completion)
    }

    package func grant(
        _ account: AccountID,
        to cell: CellIdentity,
        isDryRun: Bool,
        completion: @escaping (Result<[String]?, MoveFault>) -> Void
    ) {
        guard let fleet, cell.authority == fleet.cluster.identity.authority else { return completion(.success(nil)) }
        readTenants { book in
            do {
                fleet.plane.grants.offer(
                    account,
                    organization: try book.get().tenant(account)?.organization,
                    to: cell.cell,
                    isDryRun: isDryRun
                ) {
                    completion($0.mapError { MoveFault("\($0)") })
                }
            } catch {
                completion(.failure(MoveFault("\(error)")))
            }
        }
    }

    private func tick() {
        guard let router = fleet?.cluster.router, let moves else { return }
        _ = router.clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.tick() }
        guard router.isServing else { return }
        var holdings = GrantReporter.Holdings(hosted: router.catalog.declared)
        holdings.leaving = Set(moves.leaving)
        for (account, record) in router.catalog.state.moves {
            if case .departure = record { holdings.leaving.insert(account) }
            if case .arrival = record { holdings.arriving.insert(account) }
        }
        fleet?.plane.grants.note(holdings)
    }
}
