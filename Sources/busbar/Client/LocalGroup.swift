import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings

/// A cell of the group on this machine.
struct GroupCell {
    let name: String
    /// This machine's name as a member.
    let node: String
    /// The configuration file.
    let file: String
    let credentials: AdminCredentials

    /// A client of this machine's member, which announces no scope.
    func client() throws -> AdminClient {
        let local: LocalNode = try LocalNode(file: file)
        guard let url = local.url else { throw AdminClient.Failure(description: "admin.port is 0 in \(file)") }
        return try credentials.client(url, node: local)
    }

    /// What the cell's leader knows of the group; nil without a leader. `awaitsLeader` lets the node wait for an election.
    func groupView(awaitsLeader: Bool) -> GroupView? {
        do {
            var client: AdminClient = try client()
            if !awaitsLeader { client.patience = 3 }
            // Only the first request is answered without a leader.
            return try awaitsLeader || client.call(\.cell).active != nil ? client.call(\.group) : nil
        } catch {
            // The command asks the same node, and then reports this.
            return nil
        }
    }
}

/// What the cells of a group have answered.
struct GroupAnswers<Value> {
    struct Answer {
        let cell: GroupCell
        let value: Value
    }

    struct Fault: CustomStringConvertible {
        let cell: String
        let error: any Error

        var description: String { "cell \(cell): \(error)" }
    }

    var found: [Answer] = []
    var failed: [Fault] = []

    /// Throws unless all cells have answered. For a command that has changed nothing yet.
    func requireAll() throws {
        guard !failed.isEmpty else { return }
        for fault in failed { StandardStreams.say("Error: \(fault)") }
        throw AdminClient.Failure(
            description: "Nothing was changed. Repeat the command when all cells respond, or on another machine. "
                + "With --config, it acts on one cell."
        )
    }

    /// Names the cells that have not answered, and ends the command with status 1 if there are any.
    func reportFailures() throws {
        for fault in failed { StandardStreams.say("Error: \(fault)") }
        if !failed.isEmpty { throw ExitCode.failure }
    }
}

/// The cells of the group on this machine, as a command reaches them.
struct LocalGroup {
    /// All cells of the group, in order.
    let names: [String]
    /// Those that this machine runs.
    let cells: [GroupCell]
    /// Nil if no cell of this machine has sent it. The files then say which cells there are.
    var record: GroupRecord?
    /// The cells that get no new accounts.
    var leaving: [String] = []
    /// The cells that are removed, and whose files this machine still has.
    var leftovers: [GroupCell] = []

    /// Nil unless this machine belongs to a group of several cells.
    static func find(_ credentials: AdminCredentials, awaitsLeader: Bool = false) throws -> LocalGroup? {
        guard let files = try CellGroup.local() ?? CellGroup.issuingCell() else { return nil }
        let cells: [GroupCell] = files.cells.map {
            GroupCell(name: $0.name, node: $0.node, file: $0.file, credentials: credentials)
        }
        var record: GroupRecord?
        var hasLeader: Bool = false
        for waits in [false, true] where !waits || awaitsLeader && !hasLeader {
            for cell in cells where record == nil {
                let view: GroupView? = cell.groupView(awaitsLeader: waits)
                hasLeader = hasLeader || view != nil
                record = view?.record
            }
        }
        let scope: GroupScope = GroupScope(listed: files.names, record: record)
        let leftovers: [GroupCell] = cells.filter { scope.removed.contains($0.name) }
        guard scope.names.count > 1 || !leftovers.isEmpty else { return nil }
        return LocalGroup(
            names: scope.names,
            cells: cells.filter { scope.names.contains($0.name) },
            record: record,
            leaving: scope.leaving,
            leftovers: leftovers
        )
    }

    /// The same group without some cells.
    func without(_ others: [String]) -> LocalGroup {
        LocalGroup(
            names: names.filter { !others.contains($0) },
            cells: cells.filter { !others.contains($0.name) },
            record: record
        )
    }

    /// The issuing cell.
    var first: GroupCell {
        get throws { try cell(named: names[0]) }
    }

    func cell(named name: String) throws -> GroupCell {
        guard let cell = cells.first(where: { $0.name == name }) else {
            let others: [String] = record?.machines.filter { $0.cells.contains(name) }.map(\.name) ?? []
            throw AdminClient.Failure(
                description: "this machine runs no member of cell \(name); run the command on another machine"
                    + (others.isEmpty ? "" : ", such as \(others[0])")
            )
        }
        return cell
    }

    /// The refusal of a command that acts on one cell, and cannot tell which.
    func choice(_ reason: String = "This command acts on one cell of the group") -> any Error {
        ValidationError("\(reason). Add " + cells.map { "--config \($0.file)" }.joined(separator: " or ") + ".")
    }

    /// Asks each cell. One that this machine lacks counts as failed.
    func ask<Value>(_ question: (GroupCell) throws -> Value) -> GroupAnswers<Value> {
        var answers: GroupAnswers<Value> = GroupAnswers()
        for name in names {
            do {
                let asked: GroupCell = try cell(named: name)
                answers.found.append(.init(cell: asked, value: try question(asked)))
            } catch {
                answers.failed.append(.init(cell: name, error: error))
            }
        }
        return answers
    }

    /// The first cell with a leader, for a question that all cells answer alike.
    func anyCell() throws -> GroupCell {
        for cell in cells where try cell.client().ifAvailable(\.cell)?.active != nil { return cell }
        return try first
    }

    /// The cell that hosts an account.
    func host(of account: String) throws -> GroupCell {
        guard let cell = try hostIfAny(of: account) else {
            throw AdminClient.Failure(
                description: "no cell of this group (\(names.joined(separator: ", "))) hosts account \(account)"
            )
        }
        return cell
    }

    /// Nil if no cell hosts the account. Throws if that is not certain.
    func hostIfAny(of account: String) throws -> GroupCell? {
        let id: AccountID = try .argument(account)
        let answers: GroupAnswers<Bool> = ask { try $0.client().call(\.account, id).isHosted }
        var hosts: [GroupCell] = answers.found.filter(\.value).map(\.cell)
        if hosts.isEmpty {
            // The command then says why that cell fails, or edits the files of its stopped node.
            hosts = try cells.filter { cell in
                guard answers.failed.contains(where: { $0.cell == cell.name }) else { return false }
                return try TenantFiles(cell.file).tenants().contains { $0.account == id }
            }
        }
        if hosts.count > 1 {
            throw choice("Account \(account) is in the cells \(hosts.map(\.name).joined(separator: " and "))")
        }
        if hosts.isEmpty { try requireAll(answers, toFind: "account \(account)") }
        return hosts.first
    }

    /// Throws if a cell that has not answered may have what a command looks for.
    func requireAll<Value>(_ answers: GroupAnswers<Value>, toFind subject: String) throws {
        guard !answers.failed.isEmpty else { return }
        let faults: String = answers.failed.map(\.description).joined(separator: "; ")
        throw AdminClient.Failure(description: "\(subject) may be in a cell that does not respond: \(faults)")
    }
}
