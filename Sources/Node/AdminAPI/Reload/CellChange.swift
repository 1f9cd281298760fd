import Consensus
import NodeSettings
import Replication

/// What becomes of a running node whose `cell.members` have come or gone, or that needs a restart for a command.
package enum CellChange: Equatable, Sendable, CustomStringConvertible {
    /// A lone node becomes the first member of a cell.
    case member(of: String, with: [String])
    /// The last member of a cell becomes a lone node.
    case lone
    /// A single node begins anew to use these settings.
    case settings([String])

    /// A change with the configuration that the node would have.
    package struct Plan: Sendable {
        package var change: CellChange
        package var configuration: NodeConfiguration
        /// Why it would not start so; nil if it would.
        package var obstacle: String?

        package init(change: CellChange, configuration: NodeConfiguration, obstacle: String? = nil) {
            (self.change, self.configuration, self.obstacle) = (change, configuration, obstacle)
        }
    }

    /// Compares the configuration of a running node with its file; nil if the node remains what it is.
    package init?(from former: NodeConfiguration, to reading: ConfigurationFile.Reading) {
        let hasMembers = reading.tree["cell"]?["members"] != nil
        guard hasMembers == (former.cellMembers == nil) else { return nil }
        let configuration = reading.configuration
        let others = configuration.cellMembers?.members.map(\.name).filter { $0 != configuration.node }
        self = hasMembers ? .member(of: configuration.cell, with: others ?? []) : .lone
    }

    package var description: String {
        switch self {
        case .member(let cell, let others):
            "this node becomes a member of the cell \(cell)"
                + (others.isEmpty ? "" : ", with \(others.joined(separator: ", "))")
        case .lone: "this node becomes a single node"
        case .settings(let names): "a command has changed \(names.joined(separator: ", "))"
        }
    }

    /// What to say when it cannot be.
    package func refusal(_ reason: String) -> String {
        switch self {
        case .member, .settings: "this node stays alone: \(reason)"
        case .lone: "this node stays a member of its cell: \(reason)"
        }
    }
}

extension CellChange {
    /// Finds out whether a node would start with a file that has no mistake, and with its data.
    ///
    /// - Parameters:
    ///   - reading: the file.
    ///   - former: the configuration with which the node runs.
    ///   - ports: those on which it listens. They are free when it begins anew.
    ///   - environment: the variables that the files may name.
    /// - Returns: why it would not; nil if it would.
    package func obstacle(
        in reading: ConfigurationFile.Reading,
        after former: NodeConfiguration,
        ports: Set<Int>,
        environment: [String: String]
    ) -> String? {
        var configuration = reading.configuration
        guard configuration.dataDirectory == former.dataDirectory else {
            return "the data of this node is in \(former.dataDirectory), which `data` must name"
        }
        do {
            try configuration.addIdentities(environment: environment)
        } catch {
            return (error as? ConfigurationFile.Invalid)?.problems.joined(separator: "; ") ?? "\(error)"
        }
        let listeners = configuration.allListeners.filter { !ports.contains($0.port) }
        var problems = AddressCheck.problems(of: reading) + AddressCheck.takenPorts(of: listeners)
        if case .member = self { problems += configuration.obstacles }
        return problems.isEmpty ? nil : problems.joined(separator: "; ")
    }

    /// Why the cell cannot begin with the data of this node; nil if it can. The node would wait for the others without serving.
    package static func obstacle(_ greetings: [CellGreeting], _ node: String, in cell: CellSettings) -> String? {
        var own = CellGreeting(name: node, id: 0)
        own.configured = cell.configured
        own.hasStore = true
        switch CellForming.decide(own, greetings, in: cell) {
        case .begin: return nil
        case .wait(let reason): return reason
        case .join:
            let other = greetings.first { !$0.members.isEmpty }?.name ?? "another node"
            return "\(other) has a cell already, whose data would replace those of this node"
        }
    }

    /// Why a member cannot leave its cell; nil if it is the last one.
    package static func obstacle(_ status: CellStatus) -> String? {
        let others = status.members.map(\.member.name).filter { $0 != status.node }
        guard !others.isEmpty else { return nil }
        return "the cell still has \(others.joined(separator: ", ")): first run `busbar cell remove` for each of them"
    }
}
