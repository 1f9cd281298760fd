import Backups
import EventModel
import StorePorts

/// A route that leaves its account runs only if the latest state has it too. Otherwise it returns as it was, but switched off.
struct LaterRoutes: RestoreAmendment {
    let prefixes: [String] = RouteTable.all.map(\.prefix) + DestinationTable.all.map(\.prefix)

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var stopped: [String] = []
        for table in RouteTable.all { stopped += try switchOff(table, in: &rows) }
        var removed: [String] = []
        for table in DestinationTable.all { removed += try removeDestinations(table, in: &rows) }
        let title: String =
            "Routes out of their accounts that were deleted, stopped or changed later, and wait until their owners start them"
        return Self.note(title, stopped) + Self.note("Destinations in other accounts that stay removed", removed)
    }

    private func switchOff(_ table: RouteTable, in rows: inout RestoredRows) throws(StoreError) -> [String] {
        var names: [String] = []
        for key in rows.laterChangedKeys(under: table.prefix) {
            guard let address = RowAddress(key), let bytes = try rows.bytes(key, at: .restored),
                let route = table.route(bytes, address.account), route.isOn, route.leavesAccount
            else { continue }
            let later: RouteTable.Route? = try rows.bytes(key, at: .latest).flatMap { table.route($0, address.account) }
            if let later, later.isOn, later.definition == route.definition { continue }
            guard let off = table.switchedOff(bytes) else { preconditionFailure("the row \(key) has been read before") }
            try rows.write(off, at: key)
            names.append(address.title(table.noun))
        }
        return names
    }

    private func removeDestinations(_ table: DestinationTable, in rows: inout RestoredRows) throws(StoreError)
        -> [String]
    {
        var names: [String] = []
        for key in rows.laterChangedKeys(under: table.prefix) {
            guard let address = RowAddress(key), var row = try rows.object(key, at: .restored) else { continue }
            let later: JSONObject? = try rows.object(key, at: .latest)
            let count: Int = names.count
            for path in table.paths(row) {
                let kept: [ARN] = Recipient.all(in: later?[path: path], of: address.account).map(\.arn)
                let lost: [Recipient] = Recipient.all(in: row[path: path], of: address.account).filter {
                    $0.isOutside && !kept.contains($0.arn)
                }
                guard !lost.isEmpty else { continue }
                row[path: path] = nil
                names += lost.map { "\($0.arn) of \(address.title(table.noun))" }
            }
            if names.count > count { try rows.write(JSONValue.object(row).bytes, at: key) }
        }
        return names
    }
}
