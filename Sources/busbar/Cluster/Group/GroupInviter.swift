import AdminAPI
import Enrollment
import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// Makes the token with which a machine joins the cells of a group.
struct GroupInviter {
    private struct Cell {
        let name: String
        let client: AdminClient
    }

    private let cells: [Cell]
    private let registry: [RegistryEntry]
    private let seconds: Int

    init(_ group: LocalGroup, seconds: Int) throws {
        let registry: [RegistryEntry] = try group.first.client().read(\.registry).entries
        // A machine that was down when a cell was added does not list it.
        let names: [String] =
            group.names + registry.furtherCells(than: group.names[0]).filter { !group.names.contains($0) }
        try self.init(names, registry: registry, seconds: seconds) { try group.cell(named: $0).client() }
    }

    init(_ names: [String], registry: [RegistryEntry], seconds: Int, client: (String) throws -> AdminClient) throws {
        cells = try names.map { Cell(name: $0, client: try client($0)) }
        self.registry = registry
        self.seconds = seconds
    }

    /// Invites a new machine to all cells, or one that is a member of some to the others.
    func invite(_ node: String?, address: String?, names: [String]) throws -> GroupToken {
        guard let token = try inviteIfLacking(node, address: address, names: names) else {
            throw JoinFailure(
                "\(node ?? "it") is a member of all cells; to replace its machine, first run `busbar cell remove \(node ?? "")`"
            )
        }
        return token
    }

    /// Nil if the machine is a member of all cells.
    func inviteIfLacking(_ node: String?, address: String? = nil, names: [String] = []) throws -> GroupToken? {
        // All must have a leader before any makes a token.
        let members: [[CellView.Member]] = try cells.map { cell in try ask(cell) { try $0.read(\.members).members } }
        let host: String? = members.joined().first { $0.name == node }?.host
        guard host == nil || address == nil || address?.canonicalHost == host else {
            throw JoinFailure("\(node ?? "") is at \(host ?? ""), and has the same address in all cells")
        }
        let known: [String] = host == nil ? [] : registry.hosts(of: node ?? "", in: cells[0].name)
        var name: String? = node
        var tokens: [String] = []
        // A recovery gives the nodes of a machine different names.
        for (cell, present) in zip(cells, members)
        where !present.contains(where: { $0.name == node || $0.host == host }) {
            var input: InviteInput = try .with { $0.seconds = seconds }
            input.node = name
            let taken: Set<String> = Set(members.joined().map(\.name)).subtracting(present.map(\.name))
            if name == nil, !taken.isEmpty { input.taken = taken.sorted() }
            input.address = host ?? address
            input.names = known.isEmpty && names.isEmpty ? nil : known + names
            let view: InviteView = try ask(cell) { try $0.call(\.invite, input) }
            name = view.name
            tokens.append(view.token)
        }
        guard let name, !tokens.isEmpty else { return nil }
        return try GroupToken(node: name, cells: cells.map(\.name), tokens: tokens)
    }

    /// Invites the nodes of a machine to join again in place. Only the issuing cell must run.
    func readmit(_ node: String, names: [String]) throws -> GroupToken {
        var tokens: [String] = []
        for cell in cells
        where registry.contains(where: { $0.name == cell.name && $0.nodes.contains { $0.name == node } }) {
            var input: InviteInput = try .with { $0.seconds = seconds }
            input.node = "\(cell.name)/\(node)"
            input.names = names.isEmpty ? nil : names
            input.again = true
            tokens.append(try cells[0].client.call(\.invite, input).token)
        }
        guard !tokens.isEmpty else {
            throw JoinFailure("no cell of the group has a node \(node); see `busbar cell registry`")
        }
        return try GroupToken(node: node, cells: cells.map(\.name), tokens: tokens)
    }

    private func ask<Value>(_ cell: Cell, _ question: (AdminClient) throws -> Value) throws -> Value {
        do { return try question(cell.client) } catch { throw JoinFailure("cell \(cell.name): \(error)") }
    }

    static func summary(of token: GroupToken) -> String {
        let end: String = CivilTime(Timestamp(milliseconds: token.parts[0].token.expires)).iso8601
        let cells: String = token.parts.map(\.token.cell).joined(separator: ", ")
        return "The invitation of \(token.node) to \(cells) expires at \(end)."
    }
}

extension CellView.Member {
    var host: String { NodeEndpoint(text: address)?.host.canonicalHost ?? address }
}

extension [RegistryEntry] {
    /// The cells that belong to the group of the issuing cell, and have a node that is not revoked.
    func furtherCells(than issuer: String) -> [String] {
        GroupNames.further(than: issuer).filter { name in
            contains { $0.name == name && $0.role == .cell && $0.isGateway && $0.nodes.contains { !$0.isRevoked } }
        }
    }

    /// The names in the certificate of a node's API.
    func hosts(of node: String, in cell: String) -> [String] {
        first { $0.name == cell && $0.role != .edge }?.nodes.first { $0.name == node }?.hosts ?? []
    }
}
