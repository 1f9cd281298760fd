import Cluster
import EventModel
import Gateway
import Membership
import NodeSettings
import Router
import RuleCatalog

extension ClusterNode {
    /// The accounts of each other cell that is not an edge, as a gateway routes them.
    package var accountsOfCoreCells: [[AccountID]] {
        let directory: ClusterDirectory = ClusterDirectory(self)
        let known: [AccountID] = configuredCells.flatMap(\.accounts) + (gossip?.driver.directory.accounts ?? [])
        var cells: [CellIdentity: [AccountID]] = [:]
        for account in Set(known).subtracting(router.catalog.state.accounts).sorted() {
            guard let route = directory.route(to: account), case .direct = route.path, !isRetired(route.cell) else {
                continue
            }
            cells[route.cell, default: []].append(account)
        }
        return cells.sorted { $0.key < $1.key }.map(\.value)
    }
}
