import AdminAPI
import ArgumentParser
import NodeSettings
import NodeSupport
import SansIO

/// The nodes of one cell, each with the host of its machine.
struct CellMachines: Equatable {
    struct Node: Equatable {
        let name: String
        let host: String
    }

    let nodes: [Node]

    /// This cell's node on the machine that has a name in one of `cells`. That is the same name, unless the cell was recovered alone.
    func node(onMachine name: String, among cells: [CellMachines]) -> String? {
        if nodes.contains(where: { $0.name == name }) { return name }
        let naming: [CellMachines] = cells.filter { $0.nodes.contains { $0.name == name } }
        let known: [Node] = naming.flatMap(\.nodes)
        let found: [Node] = nodes.filter { node in
            known.contains(Node(name: name, host: node.host)) && !known.contains { $0.name == node.name }
        }
        return found.count == 1 ? found[0].name : nil
    }
}

extension CellMachines {
    /// The same, for a cell of a group. Its record knows the machines; without one, they are matched by their hosts.
    func node(onMachine name: String, of cell: String, record: GroupRecord?, among cells: [CellMachines]) -> String? {
        guard let record, let machine = record.machine(named: name) else { return node(onMachine: name, among: cells) }
        if let recorded = machine.node(in: cell) { return nodes.contains { $0.name == recorded } ? recorded : nil }
        // The record lacks a node that is revoked, or has only just joined.
        return node(onMachine: name, among: cells).flatMap { found in
            record.machines.contains { $0.node(in: cell) == found } ? nil : found
        }
    }

    init(_ view: CellView) {
        self.init(nodes: view.members.map { Node(name: $0.name, host: NodeEndpoint(text: $0.address)?.host ?? "") })
    }
}

extension CellCommand.Add {
    /// Each cell of a group has its own peer port.
    func cells(in group: LocalGroup) throws -> [GroupCell] {
        guard let port = NodeEndpoint(text: address)?.port else {
            throw ValidationError("'\(address)' is no address of a peer listener, which looks like 10.0.0.4:7401.")
        }
        let answers: GroupAnswers<Bool> = group.ask { cell in
            try cell.client().call(\.cell).members.contains { NodeEndpoint(text: $0.address)?.port == port }
        }
        let found: [GroupCell] = answers.found.filter(\.value).map(\.cell)
        guard found.count == 1 else { throw group.choice("The port \(port) does not tell the cell") }
        return found
    }
}

extension CellCommand.Remove {
    func run(in group: LocalGroup) async throws {
        let answers: GroupAnswers<CellView> = group.ask { try $0.client().call(\.members) }
        let all: [CellMachines] = answers.found.map { CellMachines($0.value) }
        let member: (GroupCell, CellView) -> String? = {
            CellMachines($1).node(onMachine: name, of: $0.name, record: group.record, among: all)
        }
        if answers.found.allSatisfy({ member($0.cell, $0.value) == nil }) {
            try answers.requireAll()
            throw AdminClient.Failure(description: "no cell of this group has a member \(name)")
        }
        let led: [String] = answers.found.filter { member($0.cell, $0.value) == $0.value.active }.map(\.cell.name)
        guard led.isEmpty else {
            throw AdminClient.Failure(
                description: "\(name) leads \(led.joined(separator: ", ")). Run `busbar drain --machine` there first, "
                    + "or stop it. Nothing was changed."
            )
        }
        var plan: ChangePlan = ChangePlan()
        for answer in answers.found {
            guard let found = member(answer.cell, answer.value) else { continue }
            plan.merge(ChangePlan(removing: found, from: answer.value))
        }
        try review(plan)
        try await group.each { cell in
            guard let found = member(cell, try cell.client().call(\.members)) else {
                return print("\(name) is no member.")
            }
            var command: Self = on(cell)
            command.name = found
            try command.remove()
        }
    }
}

extension CellCommand.HandOver {
    /// A member gets the cells that prefer it. Without one, this machine gives up those that it leads.
    func cells(in group: LocalGroup) throws -> [GroupCell] {
        let answers: GroupAnswers<CellView> = group.ask { try $0.client().call(\.members) }
        try answers.requireAll()
        let found: [GroupCell] = answers.found.filter { answer in
            guard let name else { return answer.value.active == answer.cell.node }
            return answer.value.active != name
                && answer.value.members.contains { $0.name == name && $0.preferred == true }
        }.map(\.cell)
        guard found.isEmpty else { return found }
        throw group.choice(name.map { "No cell that prefers \($0) has another leader" } ?? "This machine leads no cell")
    }
}

extension RevokeNodeCommand: ScopedCommand {
    static var scope: CommandScope { .group }

    func run(in group: LocalGroup) async throws {
        guard !name.contains("/") else { return try await run(on: group.first) }
        let entries: [RegistryEntry] = try group.first.client().call(\.registry).entries
        let all: [CellMachines] = group.names.map { cell in
            let nodes: [RegistryEntry.Node] = entries.filter { $0.name == cell && $0.role != .edge }.flatMap(\.nodes)
            return CellMachines(
                nodes: nodes.filter { !$0.isRevoked || $0.name == name }.map {
                    CellMachines.Node(name: $0.name, host: $0.hosts.first ?? "")
                }
            )
        }
        let found: [String?] = zip(group.names, all).map {
            $1.node(onMachine: name, of: $0, record: group.record, among: all)
        }
        // Each cell may have tokens for a node that has never enrolled.
        let isKnown: Bool = found.contains { $0 != nil } && !force
        try await group.each { cell in
            let own: String? = group.names.firstIndex(of: cell.name).flatMap { found[$0] }
            if isKnown, own == nil { return print("\(name) has no certificate in this cell.") }
            var command: Self = on(cell)
            command.name = own ?? name
            try await command.run()
        }
    }
}
