import EventModel
import SansIO

/// Compares the statements about the group with what the issuing cell knows, and lists the difference.
///
/// A restored registry lacks the latest changes. So only what it has, never what it lacks, leads to a statement: an enrollment, a
/// revocation, a retirement, the report of an edge.
struct GroupSurvey: Sendable {
    /// What an edge has told this leader.
    struct Report: Equatable, Sendable {
        let key: String
        let retentionHours: Int?
    }

    struct Outcome: Sendable {
        /// Unsigned statements that are later than those of the book.
        var drafts: [RegistryStatement] = []
        /// The labels that the book has in a later version than the cell.
        var lostLabels: [String: EdgeLabels] = [:]
        /// The enrolled edges whose labels were encrypted by another store.
        var unreadable: [String] = []
    }

    /// The name of the issuing cell.
    let first: String
    let registry: Registry
    /// The retired cells among those with the names of a group.
    let retired: [String]
    /// By the name of the edge.
    var reports: [String: Report] = [:]
    /// The retentions that the store has, by the name of the edge.
    var storedRetentions: [String: Int] = [:]
    /// Both nil while the labels are not loaded, or the store is not encrypted.
    var labels: (@Sendable () -> [String: EdgeLabels])?
    var cipher: LabelCipher?
    /// The certificate of the present node CA.
    let authority: String
    let now: Timestamp

    func compare(with book: GroupBook) throws -> Outcome {
        var outcome: Outcome = Outcome()
        let cells: [String: GroupBook.Cell] = cells(in: book)
        for (name, cell) in cells where cell != book.cells[name] {
            outcome.drafts.append(draft(cell.statementBody, about: GroupBook.Kind.cell.key(name), in: book))
        }
        let serving: [String] = cells.filter { $0.value.state != .removed }.keys.sorted()
        let machines: MachineSurvey = MachineSurvey(cells: serving, registry: registry, known: book.machines)
        for (name, machine) in machines.statements() where machine != book.machines[name] {
            outcome.drafts.append(draft(machine.statementBody, about: GroupBook.Kind.machine.key(name), in: book))
        }
        // Only other cells need the settings of the edges.
        if registry.nodes.values.contains(where: { $0.cell != first && $0.revoked == nil }) || !book.edges.isEmpty {
            outcome.drafts += registry.edges.values.compactMap { draft(about: $0, in: book) }
        }
        try compareLabels(with: book, into: &outcome)
        let drafted: Set<String> = Set(outcome.drafts.map(\.key))
        for former in book.buckets.flatMap(\.values)
        where former.authority != authority && !drafted.contains(former.key) {
            let revised: Int64 = max(now.milliseconds, former.version.revised + 1)
            outcome.drafts.append(
                RegistryStatement(key: former.key, changed: former.version.changed, revised: revised, body: former.body)
            )
        }
        outcome.drafts.sort { $0.key < $1.key }
        return outcome
    }

    private func draft(_ body: String?, about key: String, in book: GroupBook) -> RegistryStatement {
        let changed: Int64 = max(now.milliseconds, (book[key]?.version.changed ?? 0) + 1)
        return RegistryStatement(key: key, changed: changed, revised: 0, body: body)
    }

    /// The nodes of a cell that are not revoked, in order.
    private func nodes(of cell: String) -> [Enrollee] { registry.records(of: cell).filter { $0.revoked == nil } }

    /// A gateway with the name of a further cell belongs to the group if it shares a machine with the first.
    private func cells(in book: GroupBook) -> [String: GroupBook.Cell] {
        var cells: [String: GroupBook.Cell] = book.cells
        let own: [Enrollee] = nodes(of: first)
        for name in GroupNames.further(than: first) where cells[name] == nil && registry.gateways.contains(name) {
            let isShared: Bool = nodes(of: name).contains { node in
                own.contains { $0.node == node.node || $0.sharesAddress(with: node) }
            }
            if isShared { cells[name] = GroupBook.Cell(state: .active) }
        }
        guard !cells.isEmpty else { return [:] }
        cells[first] = GroupBook.Cell(state: .active, isFirst: true)
        for name in retired { cells[name] = GroupBook.Cell(state: .removed) }
        return cells
    }

    private func draft(about record: Enrollee, in book: GroupBook) -> RegistryStatement? {
        let key: String = GroupBook.Kind.edge.key(record.id)
        let known: GroupBook.Edge? = book.edges[record.id].flatMap { $0.key == record.peer.key ? $0 : nil }
        guard record.revoked == nil else { return known == nil ? nil : draft(nil, about: key, in: book) }
        var edge: GroupBook.Edge = known ?? GroupBook.Edge(key: record.peer.key, accounts: record.accounts)
        // The accounts of a key only become fewer.
        edge.accounts = edge.accounts.filter(record.accounts.contains)
        if let report = reports[record.id], report.key == record.peer.key {
            edge.retentionHours = report.retentionHours
        } else if known == nil {
            // Without a word from the edge, the statement is as old as the record, and loses to any later one.
            guard record.issued > book[key]?.version.changed ?? -1 else { return nil }
            edge.retentionHours = storedRetentions[record.id]
            return RegistryStatement(key: key, changed: record.issued, revised: 0, body: edge.statementBody)
        }
        return edge == known ? nil : draft(edge.statementBody, about: key, in: book)
    }

    private func compareLabels(with book: GroupBook, into outcome: inout Outcome) throws {
        guard let cipher, let present: [String: EdgeLabels] = labels?() else { return }
        for (name, labels) in present {
            let stated: Int64? = book[GroupBook.Kind.labels.key(name)]?.version.changed
            guard stated.map({ $0 < labels.edited }) ?? (registry.edges[name] != nil) else { continue }
            outcome.drafts.append(try cipher.statement(labels, of: name))
        }
        for statement in book.buckets.flatMap(\.values) where GroupBook.Kind(of: statement.key) == .labels {
            let name: String = GroupBook.Kind.labels.name(in: statement.key)
            guard statement.version.changed > present[name]?.edited ?? -1 else { continue }
            if let labels = cipher.open(statement) {
                outcome.lostLabels[name] = labels
            } else if let record = registry.edges[name], record.revoked == nil {
                outcome.unreadable.append(name)
            }
        }
    }
}
