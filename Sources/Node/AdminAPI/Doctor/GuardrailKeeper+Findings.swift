import Trust

extension GuardrailKeeper {
    private static let maximumFindings: Int = 20

    /// What `busbar doctor` says about the guardrails of a node, and about the cells and edges that have them from it.
    package func findings(of node: String) -> [Finding] {
        var findings: [Finding] = []
        func warn(_ subject: String, _ problem: String, remedy: String) {
            findings.append(Finding(.warning, "guardrails", subject, problem, remedy: remedy))
        }
        // Without an issuing cell, every cell has its own guardrails.
        let behind: [GuardrailLag] = lagging.filter {
            $0.state != .pending && ($0.state != .separate || role == .issuing)
        }
        let remedy: String = "Bring it online, or upgrade it (docs/reference/guardrail-distribution.md)."
        for lag in behind.prefix(Self.maximumFindings) {
            warn(
                lag.name,
                "the \(lag.isEdge ? "edge" : "cell") may not enforce the present guardrails: \(lag.problem)",
                remedy: lag.state == .separate ? "Compare `busbar guardrail list` in both cells." : remedy
            )
        }
        if behind.count > Self.maximumFindings {
            let problem: String = "\(behind.count - Self.maximumFindings) more cells and edges lag"
            warn(node, problem, remedy: "`busbar guardrail list` names them all.")
        }
        if let problem = relay.writeFailure {
            warn(
                node,
                "guardrails or organizations are not stored, so a restart or a failover loses them: \(problem)",
                remedy: "Upgrade all members of the cell, and check its disk."
            )
        } else if let problem = publishingProblem {
            warn(node, "the organizations of accounts cannot be signed: \(problem)", remedy: "Check the node CA.")
        }
        if let problem = relay.refusal {
            warn(
                node,
                "it refuses a statement of another cell: \(problem)",
                remedy: "Check peers.roots and the clock. In the issuing cell, put or remove that guardrail again."
            )
        }
        if let problem = fetchingProblem {
            warn(
                node,
                "the edge cannot fetch guardrails and organizations: \(problem)",
                remedy: "Check its uplink, and upgrade the cell that has enrolled it."
            )
        }
        return findings
    }
}
