import Accounting
import EventModel
import Replication
import SansIO
import Yams

/// The section `group`: the cells that share this node's machine (decision 78).
package struct GroupSettings: Equatable, Sendable {
    /// The names of all cells. The first is the issuing cell.
    package var cells: [String]
    /// The API port that this cell shares with no other.
    package var port: Int

    package static let gatewaysNeeded: String = "the cells of a group share one address, so each must stay a gateway"
    package static let mostCells: Int = 16
    /// The least memory with which a node runs.
    package static let leastMemoryBytes: Int = 128 << 20
    /// Shorter than for a configured preference, because each new machine changes who should lead.
    private static let returnDelay: Duration = .seconds(15)

    package init(cells: [String], port: Int) {
        self.cells = cells
        self.port = port
    }

    /// Nil if the file has no such section, or one with a mistake.
    init?(in root: ConfigurationReader, cell: String) {
        guard let section = root.nested("group") else { return nil }
        let cells: [String] = section.strings("cells")
        let port: Int? = section.integer("port", in: 1...65_535)
        section.finish()
        if port == nil { section.miss("port") }
        guard cells.count <= Self.mostCells, Set(cells).count == cells.count, cells.allSatisfy(NodeInvitation.isName),
            cells.contains(cell)
        else {
            section.miss("cells", "must list up to \(Self.mostCells) different cells, among them \(cell)")
            return nil
        }
        guard let port else { return nil }
        self.init(cells: cells, port: port)
    }

    /// The section as one line of a file.
    package var line: String {
        "group: {cells: [\(cells.map { JSONValue.string($0).text }.joined(separator: ", "))], port: \(port)}\n"
    }

    /// Gives a node its part of the machine. `configuration` must have its cell, its listeners and its memory.
    static func read(_ root: ConfigurationReader, into configuration: inout NodeConfiguration) {
        guard let group = GroupSettings(in: root, cell: configuration.cell) else { return }
        configuration.group = group
        let share: Int = configuration.memory.totalBytes / group.cells.count
        if share < leastMemoryBytes {
            root.warn(
                "leaves each cell only \(share >> 20) MB, and a node needs \(leastMemoryBytes >> 20)",
                key: "group"
            )
        }
        configuration.memory = MemoryPlan(totalBytes: max(share, leastMemoryBytes))
        configuration.cellMembers?.leaderSlot = group.cells.firstIndex(of: configuration.cell)
        if root.value("cell")?.mapping?["returnSeconds"] == nil { configuration.cellMembers?.returnDelay = returnDelay }
        var own: NodeConfiguration.Listener? = configuration.listeners.first
        own?.port = group.port
        for index in configuration.listeners.indices { configuration.listeners[index].isShared = true }
        configuration.webhooks.listener?.isShared = true
        if let own { configuration.listeners.append(own) }
    }
}
