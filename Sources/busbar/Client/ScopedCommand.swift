import ArgumentParser

/// A command that says what it acts on in a cell group. Its `run()` acts on one cell, as `--config` or `--admin` selects it.
protocol ScopedCommand: AsyncParsableCommand {
    associatedtype Selection: NodeOptions

    static var scope: CommandScope { get }
    /// True if the result would be wrong without a cell that only the group's record has. The command then waits for an election.
    static var needsAllCells: Bool { get }
    var node: Selection { get set }
    /// False if the command's options make it ask no node of this machine.
    var needsNode: Bool { get }
    var groupOutput: GroupOutput { get }
    /// Runs once, before any node is asked.
    func prepare() throws
    /// The cells on which it runs. A command with the scope `account` must implement this.
    func cells(in group: LocalGroup) throws -> [GroupCell]
    /// Runs the command if the machine has a group, and the operator has selected no cell.
    func run(in group: LocalGroup) async throws
}

extension ScopedCommand {
    static var needsAllCells: Bool { false }
    var needsNode: Bool { true }
    var groupOutput: GroupOutput { .text }

    func prepare() throws {}

    func cells(in group: LocalGroup) throws -> [GroupCell] {
        switch Self.scope {
        case .group, .machine: return group.cells
        case .firstCell: return [try group.first]
        case .node, .cell, .account: throw group.choice()
        }
    }

    func run(in group: LocalGroup) async throws { try await run(on: cells(in: group), of: group) }

    /// Runs the command on some cells. On one, it prints what it would with `--config`.
    func run(on cells: [GroupCell], of group: LocalGroup) async throws {
        precondition(!cells.isEmpty, "a command that finds no cell throws")
        let isWhole: Bool = Self.scope == .group && cells.count == group.cells.count
        if cells.count == 1, !isWhole { return try await run(on: cells[0]) }
        try await group.each(isWhole ? nil : cells, output: groupOutput) { try await run(on: $0) }
    }

    func run(on cell: GroupCell) async throws {
        var command: Self = on(cell)
        try await command.run()
    }

    /// The command as if `--config` named a cell.
    func on(_ cell: GroupCell) -> Self {
        var command: Self = self
        command.node.config = cell.file
        return command
    }

    /// Runs the command on what its scope and its options select.
    mutating func runInScope() async throws {
        try prepare()
        guard needsNode, let group = try node.group(awaitsLeader: Self.needsAllCells) else { return try await run() }
        try await run(in: group)
    }
}

/// The options with which an operator selects a node.
protocol NodeOptions {
    var config: String? { get set }
    /// The cell group of this machine; nil if there is none, or the options select a node.
    func group(awaitsLeader: Bool) throws -> LocalGroup?
}

extension NodeOptions {
    func group() throws -> LocalGroup? { try group(awaitsLeader: false) }
}

/// The selection of a command that has only `--config`.
struct NodeFile: NodeOptions {
    var config: String?

    func group(awaitsLeader: Bool) throws -> LocalGroup? {
        config == nil ? try LocalGroup.find(AdminCredentials.parse([]), awaitsLeader: awaitsLeader) : nil
    }
}
