import Accounting
import EventModel
import Foundation
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO

/// `GET /load`, which `busbar cluster balance` asks. Belongs to the shard.
package struct LoadEndpoint {
    package let cluster: ClusterNode
    let tenants: TenantEndpoints
    package let side: SideWork
    package let members: () -> [AdvertisedMember]
    let epoch: String = UUID().uuidString

    package init(
        cluster: ClusterNode,
        tenants: TenantEndpoints,
        side: SideWork,
        members: @escaping () -> [AdvertisedMember]
    ) {
        (self.cluster, self.tenants, self.side) = (cluster, tenants, side)
        self.members = members
    }

    package func answer(_: NoInput, _ reply: AdminReply<CellLoad>) {
        guard cluster.configuration.role == .core else {
            return reply.refuse("the accounts of an edge are not balanced", status: 409)
        }
        let (router, members) = (cluster.router, members())
        let silent = members.first { $0.certificate == nil }.map { "its member \($0.name) has not responded" }
        let load = CellLoad(
            cell: "\(CellIdentity(of: cluster.identity))",
            leader: cluster.identity.node,
            trustDomain: cluster.configuration.trustDomain,
            epoch: epoch,
            uptime: router.clock.uptime.milliseconds,
            certificates: members.compactMap(\.certificate?.dnsNames),
            issuer: cluster.configuration.peers.registrar?.cell,
            obstacle: router.isDraining ? "it is drained" : silent,
            accounts: router.catalog.state.accounts.map { id in
                let usage = router.ledger[id]
                var account = CellLoad.Account(id: "\(id)", operations: usage.callCount)
                account.storedBytes = usage.storedBytes + usage.archivedBytes + usage.keptBytes
                if router.catalog.state.moving.contains(id) { account.obstacle = "it is moving" }
                if router.isDraining { account.obstacle = "its cell is drained" }
                return account
            }
        )
        tenants.readTenants { [side] book in
            reply.send(on: side) { [books = router.books] in Self.complete(load, books: books, tenants: book) }
        }
    }

    /// Adds the counters of the buses, and which accounts can move.
    private static func complete(
        _ partial: CellLoad,
        books: [BusAddress: BusBook],
        tenants: Result<TenantBook, any Error>
    ) -> CellLoad {
        var load = partial
        let events = Dictionary(
            books.map { ("\($0.key.account)", $0.value.accepted + $0.value.created) },
            uniquingKeysWith: +
        )
        var movable: [String: IdentityFile.Organization?] = [:]
        do { movable = try tenants.get().movableAccounts } catch {
            load.obstacle = (error as? AdminRefusal)?.text ?? "\(error)"
        }
        load.accounts = partial.accounts.sorted { $0.id < $1.id }.map { found in
            var account = found
            account.operations += events[account.id] ?? 0
            if let organization = movable[account.id] {
                (account.organization, account.organizationPaths) = (organization?.id, organization?.paths ?? [])
            } else {
                account.obstacle = "accounts of the configuration cannot move"
            }
            return account
        }
        return load
    }
}
