import AccessPolicy
import Assembly
import EventModel
import IAM
import Router
import SansIO

/// Finds the stored policies of every kind that have a condition value which cannot be read.
package final class StoredPolicyCheck {
    /// Parsing all policies in one turn would stall the shard.
    private static let policiesPerTurn: Int = 32
    private static let maximumFindings: Int = 100
    private static let remedy: String = "Correct the value, and set the policy again."

    private let node: AssembledNode
    private var router: EventRouter { node.router }
    private let cell: String
    private let accounts: [AccountID]
    private var pending: [NamedPolicy]
    private var found: Set<Finding> = []

    package init(_ node: AssembledNode, cell: String) {
        self.node = node
        self.cell = cell
        accounts = Array(node.router.catalog.state.accounts)
        pending = node.router.storedPolicies.map { Self.policy(of: $0.resourceARN(), $0.text) }
    }

    package func run(completion: @escaping ([Finding]) -> Void) {
        let clock: any ClockPort = router.context.clock
        clock.inPieces(accounts[...], for: .node, of: Self.policiesPerTurn) { [self] account in
            pending += node.iam.namedPolicies(of: account)
        } then: { [self] in
            clock.inPieces(pending[...], for: .node, of: Self.policiesPerTurn, check) { [self] in completion(findings) }
        }
    }

    private static func policy(of arn: String, _ text: String) -> NamedPolicy {
        NamedPolicy(arn: arn, name: "its policy", text: text, attachment: .resource)
    }

    private func check(_ policy: NamedPolicy) {
        guard let document = PolicyDocument(stored: policy.text, attachment: policy.attachment) else { return }
        let values = document.unreadableValues
        if let first = values.first {
            let problem = "\(policy.name), \(first)" + (values.count > 1 ? " (and \(values.count - 1) more)" : "")
            found.insert(Finding(.warning, "policyValue", policy.arn, problem, remedy: Self.remedy))
        }
    }

    private var findings: [Finding] {
        let all: [Finding] = found.sorted { ($0.subject, $0.problem) < ($1.subject, $1.problem) }
        guard all.count > Self.maximumFindings else { return all }
        let problem: String = "further policies with a value that cannot be read: \(all.count - Self.maximumFindings)"
        let rest: Finding = Finding(.warning, "policyValue", cell, problem, remedy: Self.remedy)
        return Array(all.prefix(Self.maximumFindings)) + [rest]
    }
}
