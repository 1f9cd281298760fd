import NodeSettings
import Replication

extension NodeConfiguration {
    /// The names of the members, this one included, that must all respond before a cell forms from a restored store.
    package func formingMembers() throws -> [String] {
        guard let cellMembers else { return [node] }
        let settings: CellSettings =
            remembersMembers ? try KnownMembers.applied(to: cellMembers, in: dataDirectory) : cellMembers
        return settings.members.map(\.name)
    }
}
