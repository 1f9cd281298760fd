import AccessPolicy
import AccessReview
import AdminAPI
import Assembly
import EventModel
import NodeSupport
import Trust

/// `busbar guardrail put --dry-run`: lists the routes that a guardrail would stop, in each cell that the command reaches.
enum GuardrailDryRun {
    private struct Answer {
        /// Nil outside of a group.
        let cell: String?
        let view: GuardrailDryRunView
    }

    /// A cell fetches an account's organization when it is first asked for it, so the first answer may lack some.
    private static let repetitions: Int = 2
    private static let pause: Duration = .seconds(2)

    static func run(_ edit: GuardrailEdit, node: AdminOptions, json: Bool) async throws {
        let group: LocalGroup? = try node.group()
        if let group { CommandScope.announce("cells \(group.names.joined(separator: ", "))") }
        // The first cell of a group issues the guardrails.
        let client: AdminClient = try group?.cells.first?.client() ?? node.client()
        let former: Guardrail? = try client.call(\.guardrails).guardrails.first { $0.name == edit.name }?.guardrail
        let next: Guardrail = try edit.applied(to: former)
        for gain in GuardrailAccess.change(from: former, to: next, by: edit).gains {
            StandardStreams.say("Gain: \(gain).")
        }
        let input = GuardrailInput(next)
        var answers: [Answer] = []
        var failures: GroupAnswers<GuardrailDryRunView>?
        for attempt in 0...repetitions where !next.attachments.isEmpty {
            if attempt > 0 { try await Task.sleep(for: pause) }
            failures = group?.ask { try $0.client().call(\.guardrailDryRun, input) }
            if let failures {
                answers = failures.found.map { Answer(cell: $0.cell.name, view: $0.value) }
            } else {
                answers = [Answer(cell: nil, view: try client.call(\.guardrailDryRun, input))]
            }
            guard answers.contains(where: { $0.view.routes.contains { $0.effect == .waits } }) else { break }
        }
        // An incomplete list must not look like the whole one.
        let isComplete: Bool = failures?.failed.isEmpty ?? true
        // The first cell issues the guardrails, and so knows most about their attachments.
        let warnings: [String] = (answers.first?.view.warnings ?? []) + answers.flatMap { $0.view.opened ?? [] }
        for warning in warnings { StandardStreams.say("Warning: \(warning)") }
        if json {
            print(JSONValue.object(object(answers)).text)
        } else {
            for line in lines(answers, isComplete: isComplete) { print(line) }
        }
        StandardStreams.say("Nothing was changed. If there are further cells or edges, examine each with --admin.")
        try failures?.reportFailures()
    }

    /// Lists the routes that open in the other cells of a group. Only a guardrail of version 0.4.0 has any, and only before it is replaced.
    static func warnOfOpenings(by edit: GuardrailEdit, in group: LocalGroup) {
        let answers: GroupAnswers<[String]> = group.ask { (cell: GroupCell) throws -> [String] in
            let listing: GuardrailListing = try cell.client().call(\.guardrails)
            let former: Guardrail? = listing.guardrails.first { $0.name == edit.name }?.guardrail
            guard former?.bindsOwnWorkAsRoot == true, listing.source != nil else { return [] }
            let input = GuardrailInput(try edit.applied(to: former))
            return try cell.client().call(\.guardrailDryRun, input).opened ?? []
        }
        for line in answers.found.flatMap(\.value) { StandardStreams.say("Warning: \(line)") }
    }

    private static func object(_ answers: [Answer]) -> JSONObject {
        let routes: [JSONValue] = answers.flatMap { (answer: Answer) -> [JSONValue] in
            answer.view.routes.map { (route: GuardrailDryRunView.Route) -> JSONValue in
                var object: JSONObject = route.json
                if let cell = answer.cell { object["cell"] = .string(cell) }
                return .object(object)
            }
        }
        var object: JSONObject = [
            "routes": .array(routes), "others": .integer(answers.reduce(0) { $0 + $1.view.others }),
        ]
        let opened: [String] = answers.flatMap { $0.view.opened ?? [] }
        if !opened.isEmpty { object["opened"] = .array(opened.map(JSONValue.string)) }
        return object
    }

    private static func lines(_ answers: [Answer], isComplete: Bool) -> [String] {
        let routes: [GuardrailDryRunView.Route] = answers.flatMap(\.view.routes).sorted {
            ($0.account, $0.route, $0.target) < ($1.account, $1.route, $1.target)
        }
        guard !routes.isEmpty else { return isComplete ? ["The guardrail would stop no existing route."] : [] }
        let rows: [[String]] = routes.map { [$0.account, $0.route, $0.target, $0.action, $0.effect.rawValue] }
        var lines: [String] = TextTable.lines([["ACCOUNT", "ROUTE", "TARGET", "ACTION", "EFFECT"]] + rows)
        let others: Int = answers.reduce(0) { $0 + $1.view.others }
        if others > 0 { lines.append("Further routes that are not listed: \(others).") }
        if routes.contains(where: { $0.effect == .waits }) {
            lines.append("waits: an organization is unknown. `busbar guardrail place` declares it.")
        }
        if routes.contains(where: { $0.effect == .unknown }) {
            lines.append(
                "unknown: the input of the schedule names what it acts on. Check it with `busbar policy explain`."
            )
        }
        return lines
    }
}
