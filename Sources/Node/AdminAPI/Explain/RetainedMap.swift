import Assembly
import BusFeeds
import EventModel
import RetainedBuses
import Router
import ServiceKit

/// The retained buses in the operator's map: those of this cell, and those that its rules, schedules and subscribers use.
struct RetainedMap {
    private struct Route {
        /// Whether the events come to the bus.
        let isInbound: Bool
        /// The ARN of the rule, the group of schedules or the subscriber.
        let arn: String
        var target: String?
        var state: String?
    }

    private var routes: [RetainedBusARN: [Route]] = [:]
    private var count: Int = 0
    private let filter: BusMapFilter
    private static let maximumRoutes: Int = 2_000
    /// The most routes of a bus that are drawn without `--full`.
    private static let drawnRoutes: Int = 30

    init(_ node: AssembledNode, filter: BusMapFilter) {
        self.filter = filter
        guard filter.cell == nil else { return }
        let state: CatalogState = node.router.catalog.state
        for account in state.accounts.sorted() where count < Self.maximumRoutes {
            for key in node.retainedBuses.table.keys(of: account) {
                guard let bus = node.retainedBuses.table[key]?.arn else { continue }
                if isWanted(bus, account) { routes[bus] = routes[bus] ?? [] }
                for reader in node.busReaders.readers(of: bus, limit: Self.maximumRoutes - count) {
                    let refusal: String? = reader.isRevoked ? "revoked" : reader.withdrawn.map { _ in "not allowed" }
                    let lag: String = (reader.attachment.isRunning ? "" : "stopped, ") + "\(reader.lag) events behind"
                    let route = Route(
                        isInbound: false,
                        arn: "\(reader.link.subscriber)",
                        target: reader.attachment.targetARN,
                        state: refusal ?? lag
                    )
                    add(route, of: reader.link.subscriber.account, at: bus)
                }
            }
            for key in state.index.revisions(of: account).sorted() where !state.index.retired.contains(key) {
                guard let revision = state.revision(key) else { continue }
                if let bus = RetainedBusARN(revision.target.arn) {
                    add(Route(isInbound: true, arn: revision.ruleARN), of: account, at: bus)
                }
                if let bus = revision.subscribedBus, !state.accounts.contains(bus.account) {
                    add(
                        Route(isInbound: false, arn: revision.ruleARN, target: revision.target.arn),
                        of: account,
                        at: bus
                    )
                }
            }
        }
    }

    private func isWanted(_ bus: RetainedBusARN, _ other: AccountID) -> Bool {
        (filter.account.map { $0 == bus.account || $0 == other } ?? true)
            && (filter.bus.map { $0 == bus.name || $0 == bus.description } ?? true)
    }

    private mutating func add(_ route: Route, of account: AccountID, at bus: RetainedBusARN) {
        guard count < Self.maximumRoutes, isWanted(bus, account) else { return }
        routes[bus, default: []].append(route)
        count += 1
    }

    private var sorted: [(bus: RetainedBusARN, routes: [Route])] {
        routes.keys.sorted().map { bus in
            let all: [Route] = routes[bus] ?? []
            return (bus, all.filter(\.isInbound) + all.filter { !$0.isInbound })
        }
    }

    var lines: [String] {
        var lines: [String] = []
        for (bus, routes) in sorted {
            var rows: [String] = routes.prefix(filter.isFull ? .max : Self.drawnRoutes).map { route in
                guard !route.isInbound else { return "from \(route.arn)" }
                return "to   \(route.target ?? "") by \(route.arn)" + (route.state.map { " (\($0))" } ?? "")
            }
            if rows.count < routes.count { rows.append("\(routes.count - rows.count) more; --full shows them") }
            lines.append("retained bus \(bus)")
            lines += rows.indices.map { " \($0 == rows.count - 1 ? "└" : "├")─── \(rows[$0])" } + [""]
        }
        return lines
            + (count < Self.maximumRoutes ? [] : ["There are more subscribers. --account and --bus show a part."])
    }

    var json: JSONValue {
        .array(
            sorted.map { bus, routes in
                let subscribers: [JSONValue] = routes.filter { !$0.isInbound }.map { route in
                    var members: JSONObject = ["arn": .string(route.arn)]
                    members["target"] = route.target.map(JSONValue.string)
                    members["state"] = route.state.map(JSONValue.string)
                    return .object(members)
                }
                return .object([
                    "bus": .string(bus.description), "from": .array(routes.filter(\.isInbound).map { .string($0.arn) }),
                    "subscribers": .array(subscribers),
                ])
            }
        )
    }
}
