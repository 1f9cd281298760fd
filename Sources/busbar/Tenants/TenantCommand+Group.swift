import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

extension TenantCommand.Remove {
    func cells(in group: LocalGroup) throws -> [GroupCell] {
        guard purge else { return [try group.host(of: account)] }
        if let host = try group.hostIfAny(of: account) { return [host] }
        let id: AccountID = try AccountID.argument(account)
        let answers: GroupAnswers<PurgeView> = group.ask { try $0.client().call(\.purgeStatus, id) }
        try answers.requireAll()
        let holding: [GroupCell] = answers.found.filter {
            $0.value.isPending || $0.value.resources.object?.members.isEmpty == false
        }.map(\.cell)
        guard holding.isEmpty else { return holding }
        // The cell that has had the account may still have its metrics.
        let former: String? = try group.first.client().call(\.grants).accounts.first { $0.account == account }?.cell
        return [try group.cells.first { $0.name == former } ?? group.first]
    }
}

extension TenantCommand.List {
    private struct Row {
        let cell: String
        let tenant: TenantFiles.Tenant
        /// Nil if the cell does not respond.
        let standing: TenantCommand.Standing?
    }

    /// One list. The tenants of a cell that does not respond come from its files.
    func run(in group: LocalGroup) async throws {
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        var rows: [Row] = []
        let answers: GroupAnswers<Void> = group.ask { cell in
            let (tenants, standing) = try Self.read(on(cell).node.place())
            rows += tenants.map { Row(cell: cell.name, tenant: $0, standing: standing) }
            // This says why the cell does not respond.
            if standing == nil { try cell.client().call(\.tenants, NoInput()) }
        }
        rows.sort { $0.tenant < $1.tenant }
        if json {
            let values: [JSONValue] = rows.map { row in
                var object: JSONObject = TenantCommand.json(row.tenant, row.standing)
                object["cell"] = .string(row.cell)
                return .object(object)
            }
            print(JSONValue.object(["tenants": .array(values)]).text)
        } else {
            let table: [[String]] = rows.map { TenantCommand.row($0.tenant, $0.standing) + [$0.cell] }
            for line in TextTable.lines([TenantCommand.head + ["CELL"]] + table) { print(line) }
        }
        try answers.reportFailures()
    }
}

extension TenantCommand.Grant {
    func cells(in group: LocalGroup) throws -> [GroupCell] {
        guard to != nil || from != nil else {
            throw ValidationError("In a cell group, name the cell with --to: \(group.names.joined(separator: ", ")).")
        }
        return [try group.first]
    }
}
