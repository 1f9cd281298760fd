import Cluster
import EventModel
import Membership
import NodeSettings
import SansIO

/// Replaces configured addresses that no longer lead to a cell, because it was promoted elsewhere. The ``CellFollower`` learns the
/// other members from the new address.
package struct PromotedCells: Equatable {
    /// Where each promoted cell has responded.
    package var homes: [CellIdentity: PeerNode] = [:]
    /// The cell to which each seed of an edge has led.
    package var cellsOfSeeds: [NodeEndpoint: CellIdentity] = [:]

    package init() {}

    package func relocate(_ cells: [NodeConfiguration.Cell]) -> [NodeConfiguration.Cell] {
        cells.map { cell in
            guard let home = cell.nodes.first.flatMap({ homes[CellIdentity(of: $0.identity)] }),
                !cell.nodes.contains(where: { $0.identity == home.identity && $0.endpoint == home.endpoint })
            else { return cell }
            var moved = cell
            moved.nodes = [cell.nodes[0]]
            (moved.nodes[0].identity, moved.nodes[0].endpoint) = (home.identity, home.endpoint)
            return moved
        }
    }

    package func relocate(seeds: [NodeEndpoint]) -> [NodeEndpoint] {
        var seen: Set<NodeEndpoint> = []
        return seeds.map { seed in
            guard let home = cellsOfSeeds[seed].flatMap({ homes[$0]?.endpoint }) else { return seed }
            return seeds.contains(home) ? seed : home
        }.filter { seen.insert($0).inserted }
    }
}
