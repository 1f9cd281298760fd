import Certificates
import Membership
import SansIO

/// The signed fact that a cell is gone for good. It is an entry in the list of the node CA, so every release passes it on, and it
/// outlasts restores as revocations do.
package enum CellRetirement {
    /// The retired cells, according to some lists.
    package struct Index: Sendable {
        fileprivate var lists: [NameRevocation.Index] = []

        package init() {}

        package func contains(_ cell: CellIdentity) -> Bool {
            lists.contains { $0.cutoff(for: CellRetirement.name(of: cell)) != nil }
        }
    }

    /// The entry for the list.
    package static func entry(for cell: CellIdentity, now: Timestamp) -> EdgeSerial {
        guard let entry = EdgeSerial(NameRevocation(uri: name(of: cell), cutoff: now).serial) else {
            preconditionFailure("a name revocation has the form of an edge's serial number")
        }
        return entry
    }

    /// It matches no certificate.
    private static func name(of cell: CellIdentity) -> String { "spiffe://\(cell.authority)/cell/\(cell.cell)#retired" }
}

extension RevocationSet {
    /// Only a node CA can retire a cell.
    package func retirements(in trustDomain: String) -> CellRetirement.Index {
        var index: CellRetirement.Index = CellRetirement.Index()
        index.lists = lists.filter { $0.isOfNodes(in: trustDomain) }.map(\.names)
        return index
    }
}
