import AccessPolicy
import Assembly
import EmbeddedStore
import EventModel
import Glibc
import NodeSettings
import StorePorts
import Trust

/// The routes of a store that version 0.6.0 lets pass, and that its guardrails stop once they cover retained buses.
struct StoppedRoutes {
    struct Route {
        let guardrail: String
        let finding: GuardrailSurvey.Finding
    }

    private(set) var routes: [Route] = []
    /// What the list lacks.
    private var remarks: [String] = []

    /// The last version whose guardrails deny only what they name.
    private static let literalVersion: [Int] = [0, 6, 0]

    /// Reads the store of a node that runs or is stopped, and changes nothing. A store that a later version has opened has none.
    init(of configuration: NodeConfiguration, in file: String) {
        let data: String = configuration.dataDirectory
        guard access(data + "/rocksdb/CURRENT", F_OK) == 0 || errno == EACCES else { return }
        do {
            guard Self.isLiteral(try StoreDescription(of: data).writer) else { return }
            let book: GuardrailBook = try StoredNode.guardrails(in: data)
            let widened: [Guardrail] = book.guardrails.guardrails.filter(\.mayDenyCounterparts)
            guard !widened.isEmpty else { return }
            try survey(widened, in: StoredNode(configuration, in: file, under: book))
        } catch {
            remarks.append(
                "the routes that guardrails stop after the upgrade are unknown: \(error). Repeat this as the user of the "
                    + "node, or after the upgrade run `busbar guardrail put NAME --dry-run` for each guardrail"
            )
        }
    }

    /// One sentence for each route, and for what cannot be listed.
    var warnings: [String] {
        routes.map { route in
            let found: GuardrailSurvey.Finding = route.finding
            let way: String = "the route from \(found.route) to \(found.target) (\(found.action))"
            return "guardrail \(route.guardrail) also covers retained buses after the upgrade, and "
                + (found.effect == .waits ? "holds \(way) until an organization is known" : "stops \(way)")
        } + remarks
    }

    var json: [JSONValue] {
        routes.map { route in
            let found: GuardrailSurvey.Finding = route.finding
            return .object([
                "guardrail": .string(route.guardrail), "account": .string(found.account.description),
                "route": .string(found.route), "target": .string(found.target), "action": .string(found.action),
                "effect": .string(found.effect.rawValue),
            ])
        }
    }

    private mutating func survey(_ guardrails: [Guardrail], in stored: StoredNode) throws {
        for guardrail in guardrails {
            let before = GuardrailSet([guardrail.withoutCounterparts])
            let report: GuardrailSurvey.Report = try stored.wait { done in
                GuardrailSurvey(of: guardrail, beyond: before, in: stored.node).run(completion: done)
            }
            routes += report.findings.map { Route(guardrail: guardrail.name, finding: $0) }
            if report.others > 0 { remarks.append("guardrail \(guardrail.name) stops \(report.others) more routes") }
        }
        guard !routes.isEmpty || stored.usesRetainedBuses else { return }
        remarks.append(
            "after the upgrade, these guardrails can also refuse calls to retained buses and subscribers, which this "
                + "check cannot list: \(guardrails.map(\.name).joined(separator: ", ")). `busbar policy explain` then "
                + "tells about a call. Check each cell and edge (docs/operations/guardrails.md#retained-buses)"
        )
    }

    private static func isLiteral(_ version: String?) -> Bool {
        let numbers: [Int] = (version ?? "").split(whereSeparator: { !$0.isNumber }).prefix(3).compactMap { Int($0) }
        return !literalVersion.lexicographicallyPrecedes(numbers)
    }
}
