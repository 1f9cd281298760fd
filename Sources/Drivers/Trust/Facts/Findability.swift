import Cluster
import Membership
import SansIO

/// A peer that would not find a promoted cell.
package struct LostPeer: Equatable, Sendable {
    package let name: String
    package let reason: String
    /// The peer would find the cell once any of these pointed to it.
    package let names: [String]
}

/// Judges from the rows of a backup who would find its cell at another host.
package enum Findability {
    /// The peers that would not find the cell at `host`, cells before edges.
    ///
    /// `resolving` are the names that resolve to `host` now. `cells` and `edges` are the peers that the registry knows.
    /// `lacksEnrollments` says that the cell enrolls others, and may have done so since the backup.
    package static func lostPeers(
        at host: String,
        resolving: [String] = [],
        own: CellIdentity?,
        rows: SuccessionRows,
        cells: [CellIdentity],
        edges: [String],
        lacksEnrollments: Bool = false
    ) -> [LostPeer] {
        let former: [String] = own.map { rows.book.members(of: $0).map(\.endpoint.host) } ?? []
        let tried: [String] = Set(rows.announcedHosts + former).sorted()
        let reaching: [String] = ([host] + resolving).map(\.canonicalHost)
        guard !tried.contains(where: { reaching.contains($0.canonicalHost) }) else { return [] }
        let names: [String] = tried.filter { !$0.isAddress }
        let known: String = tried.isEmpty ? "only its configured addresses" : "only \(tried.joined(separator: ", "))"
        let ofEdges: String = "this edge tries \(known), unless its uplink.seeds has this address"
        // The promoted cell dials those in its address book. Nobody can dial an edge.
        let unknown: [CellIdentity] = cells.filter { $0 != own && rows.book.members(of: $0).isEmpty }.sorted()
        let later: LostPeer = LostPeer(
            name: "a peer that has enrolled or moved since the backup",
            reason: "a directory does not tell of later changes",
            names: names
        )
        return unknown.map {
            LostPeer(
                name: $0.cell,
                reason: "the backup has no address of this cell, which tries \(known)",
                names: names
            )
        } + edges.sorted().map { LostPeer(name: $0, reason: ofEdges, names: names) } + (lacksEnrollments ? [later] : [])
    }
}
