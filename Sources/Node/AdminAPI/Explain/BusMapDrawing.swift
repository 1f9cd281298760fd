import EventModel
import NodeCluster
import Router

extension BusMap {
    /// The most buses of a map that is drawn in full without being asked for.
    private static let drawnBuses = 30
    /// Accounts with the same answer are drawn together if there are more than this.
    private static let separateAccounts = 3
    /// The most accounts that are named in a group.
    private static let namedAccounts = 8

    /// The map as text, one line each.
    var lines: [String] {
        guard !places.isEmpty else { return [emptyText] + remoteHome }
        let isOverview = filter.isEmpty && !filter.isFull && places.count > Self.drawnBuses
        var lines = isOverview ? overview : places.flatMap(Self.drawing)
        if isCutOff { lines.append("There is more; the map ends here. --account, --bus and --cell show a part of it.") }
        return lines
    }

    private var emptyText: String {
        guard !filter.isEmpty else { return "No bus here has a policy or a rule that leads to another bus." }
        let reason = "no bus of this cell has a policy or a rule that leads from or to it"
        return "Nothing here matches \(filter.description): \(reason)."
    }

    /// Where to look for the buses of an account that a remote cell hosts.
    private var remoteHome: [String] {
        guard let account = filter.account, case .remote(let cell, let nodes)? = home else { return [] }
        let place = nodes.isEmpty ? "" : " (\(nodes.joined(separator: ", ")))"
        return ["Cell \(cell)\(place) hosts account \(account). `busbar map` there shows who reaches its buses."]
    }

    /// One line for each bus.
    private var overview: [String] {
        let rows = places.map { place in
            let refused = place.from.count { $0.verdict == .denied }
            let from = Self.count(place.from.count - refused, "account")
            var more = refused > 0 ? ", \(refused) refused" : ""
            if !place.sources.isEmpty { more += ", " + Self.count(place.sources.count, "source") }
            let to = Set(place.to.map(\.bus)).count
            return [place.bus.arn, place.isHosted ? from + more : "not hosted", Self.count(to, "bus", "buses")]
        }
        let table = [["BUS", "FROM", "TO"]] + rows
        let widths = (0..<2).map { column in table.map { $0[column].count }.max() ?? 0 }
        let lines = table.map { row in
            zip(row, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) + "  " }.joined() + row[2]
        }
        let hint = "--account, --bus and --cell show a part of the map in full, and --full shows all of it."
        return lines + ["", "\(Self.count(places.count, "bus", "buses")). \(hint)"]
    }

    private static func count(_ number: Int, _ one: String, _ many: String? = nil) -> String {
        "\(number) \(number == 1 ? one : many ?? one + "s")"
    }

    private static func drawing(of place: Place) -> [String] {
        var lines = ["bus \(place.bus.arn)"]
        guard place.isHosted else {
            lines.append(" └── nobody: this cell does not host the account any more, and keeps the bus in its store")
            return lines + [""]
        }
        let routes =
            groups(of: place.from)
            + (place.to + place.targets).map { route in
                (
                    title: "to   \(route.target ?? route.bus.arn)" + (route.rule.map { " by rule \($0)" } ?? ""),
                    route: route
                )
            }
        var rows = place.sources.map { (title: "from \($0.kind) \($0.arn)", isOpen: $0.isOpen, details: $0.details) }
        for (title, route) in routes {
            rows.append((title, route.verdict != .denied && route.verdict != .unreachable, route.details))
        }
        if rows.isEmpty { lines.append(" └── nobody outside its account") }
        for (index, row) in rows.enumerated() {
            let isLast = index == rows.count - 1
            lines.append(" \(isLast ? "└" : "├")──\(row.isOpen ? "─" : "✗") \(row.title)")
            let stem = isLast ? "      " : " │    "
            for detail in row.details { lines.append(stem + detail) }
        }
        return lines + [""]
    }

    /// The routes of accounts, with those together that have the same answer if there are many.
    private static func groups(of routes: [Route]) -> [(title: String, route: Route)] {
        var order: [[String]] = []
        var groups: [[String]: [Route]] = [:]
        for route in routes {
            let details = route.details
            if groups[details] == nil { order.append(details) }
            groups[details, default: []].append(route)
        }
        let isLarge = groups.values.contains { $0.count > separateAccounts }
        guard isLarge else { return routes.map { ("from \($0.account)", $0) } }
        return order.flatMap { details -> [(title: String, route: Route)] in
            let group = groups[details] ?? []
            guard group.count > separateAccounts else { return group.map { ("from \($0.account)", $0) } }
            let names = group.prefix(namedAccounts).map(\.account.description).joined(separator: " ")
            let more = group.count > namedAccounts ? " and \(group.count - namedAccounts) more" : ""
            return [("from \(group.count) accounts: \(names)\(more)", group[0])]
        }
    }

    var json: JSONValue {
        .object([
            "buses": .array(
                places.map { place in
                    .object([
                        "bus": .string(place.bus.arn), "account": .string(place.bus.account.description),
                        "isHosted": .bool(place.isHosted),
                        "from": .array(place.from.map(\.json)), "to": .array(place.to.map(\.json)),
                        "targets": .array(place.targets.map(\.json)), "sources": .array(place.sources.map(\.json)),
                    ])
                }
            ),
            "isCutOff": .bool(isCutOff),
        ])
    }
}

extension OutsideSource {
    fileprivate var json: JSONValue {
        .object([
            "arn": .string(arn), "kind": .string(kind), "isOpen": .bool(isOpen),
            "details": .array(details.map(JSONValue.string)),
        ])
    }
}

extension BusMap.Route {
    fileprivate var details: [String] {
        let by = statement.map { " by \($0)" } ?? ""
        var details: [String] =
            switch verdict {
            case .allowed: ["allowed\(by)"]
            case .conditional(let conditions): ["allowed\(by), if:"] + conditions.map { "  " + $0 }
            case .denied: ["refused\(statement.map { "; closest is \($0)" } ?? "")"]
            case .decidedByRemoteCell: ["the policy of that \(target == nil ? "bus" : "target") decides, in its cell"]
            case .unreachable: ["events wait"]
            }
        details.append(link.text)
        return details
    }

    fileprivate var json: JSONValue {
        var object: JSONObject = ["account": .string(account.description), "bus": .string(bus.arn)]
        if let target { object["target"] = .string(target) }
        if let rule { object["rule"] = .string(rule) }
        switch verdict {
        case .allowed: object["verdict"] = .string("allowed")
        case .denied: object["verdict"] = .string("denied")
        case .decidedByRemoteCell: object["verdict"] = .string("decidedThere")
        case .unreachable: object["verdict"] = .string("unreachable")
        case .conditional(let conditions):
            object["verdict"] = .string("conditional")
            object["conditions"] = .array(conditions.map(JSONValue.string))
        }
        if let statement { object["statement"] = .string(statement) }
        switch link {
        case .local: object["link"] = .object(["kind": .string("here")])
        case .unknown: object["link"] = .object(["kind": .string("unknown")])
        case .remote(let name, let nodes):
            object["link"] = .object([
                "kind": .string("cell"), "cell": .string(name), "nodes": .array(nodes.map(JSONValue.string)),
            ])
        }
        return .object(object)
    }
}
