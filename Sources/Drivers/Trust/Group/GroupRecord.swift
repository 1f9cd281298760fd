/// The cells and machines of a cell group, as the issuing cell has recorded them (decision 102).
package struct GroupRecord: Codable, Equatable, Sendable {
    package struct Cell: Codable, Equatable, Sendable {
        package enum State: String, Codable, CaseIterable, Sendable {
            case active
            /// It is being removed. It serves its accounts until they have moved, and gets no new ones.
            case leaving
            /// It is retired. It has no accounts, and cannot be recovered.
            case removed

            /// A state of a later release must not make a cell disappear.
            package init(from decoder: any Decoder) throws {
                self = State(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .active
            }
        }

        package var name: String
        package var state: State

        package init(name: String, state: State) {
            self.name = name
            self.state = state
        }
    }

    package struct Machine: Codable, Equatable, Sendable {
        /// The name with which it has joined, until a recovery has renamed all its nodes. It outlasts changes of its address.
        package var name: String
        /// The cells in which it is enrolled, in order.
        package var cells: [String]
        /// Its node in each of them. That has another name only after a recovery of one cell.
        package var nodes: [String]

        package init(name: String, cells: [String], nodes: [String]) {
            precondition(cells.count == nodes.count, "a machine has one node in each of its cells")
            self.name = name
            self.cells = cells
            self.nodes = nodes
        }

        package func node(in cell: String) -> String? { cells.firstIndex(of: cell).map { nodes[$0] } }
    }

    /// The issuing cell, and then the others by name, including removed ones.
    package var cells: [Cell]
    /// By name.
    package var machines: [Machine]

    package init(cells: [Cell], machines: [Machine]) {
        self.cells = cells
        self.machines = machines
    }

    /// The cells that are not removed, in order.
    package var names: [String] { cells.filter { $0.state != .removed }.map(\.name) }

    /// The other cells on the machines of a cell; none if that is not in the group.
    package func siblings(of cell: String) -> [String] { names.contains(cell) ? names.filter { $0 != cell } : [] }

    /// Nil for a cell that has never been in the group.
    package func state(of cell: String) -> Cell.State? { cells.first { $0.name == cell }?.state }

    /// The machine with a name, or else the one that has a node with that name.
    package func machine(named name: String) -> Machine? {
        machines.first { $0.name == name } ?? machines.first { $0.nodes.contains(name) }
    }
}
