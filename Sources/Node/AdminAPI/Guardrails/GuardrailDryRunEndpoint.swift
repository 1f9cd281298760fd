import AccessPolicy
import Assembly
import EventModel
import NodeSupport
import Router
import StorePorts

/// `POST /guardrails/dry-run`: the routes of this cell that a guardrail would stop. Any cell or edge answers it.
struct GuardrailDryRunEndpoint {
    let node: AssembledNode
    /// Gives the warnings that putting a guardrail would.
    let advise: (Guardrail) -> [String]

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.guardrailDryRun) { input, reply in
            try AccountEndpoints.requireServing(node.router)
            let guardrail: Guardrail = try input.guardrail(checkedBy: node.router)
            let warnings: [String] = advise(guardrail)
            GuardrailSurvey(of: guardrail, in: node).run { result in
                switch result {
                case .success(let report):
                    reply.send(
                        GuardrailDryRunView(
                            routes: report.findings.map(Self.route),
                            others: report.others,
                            warnings: warnings,
                            opened: report.opened.isEmpty ? nil : report.openings
                        )
                    )
                case .failure(let error): reply.refuse("the schedules cannot be read: \(error.message)", status: 503)
                }
            }
        }
    }

    private static func route(_ finding: GuardrailSurvey.Finding) -> GuardrailDryRunView.Route {
        GuardrailDryRunView.Route(
            account: finding.account.description,
            route: finding.route,
            target: finding.target,
            action: finding.action,
            effect: finding.effect,
            reason: finding.reason
        )
    }
}
