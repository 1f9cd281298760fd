import AccessPolicy
import Functions
import Queues
import Router
import SansIO

/// Finds the queues and functions whose policies admit the accounts of all cells.
package final class OpenPolicyCheck {
    /// Parsing all policies in one turn would stall the shard.
    private static let policiesPerTurn: Int = 32
    private static let maximumFindings: Int = 100
    /// The prefixes of the condition keys that say who sends.
    private static let senderKeys: [String] = ["aws:source", "aws:principal", "aws:userid"]

    private let clock: any ClockPort
    private let cell: String
    private var pending: [(arn: String, text: String)]
    private var open: Set<String> = []

    package init(_ router: EventRouter, cell: String) {
        clock = router.context.clock
        self.cell = cell
        pending = router.queues.policies.map { ($0.queue.description, $0.text) }
        for (address, function) in router.catalog.state.functions {
            for text in function.policies.values { pending.append((address.arn, text)) }
        }
    }

    package func run(completion: @escaping ([Finding]) -> Void) {
        clock.inPieces(pending[...], for: .node, of: Self.policiesPerTurn, pause: .milliseconds(1)) {
            [self] arn, text in
            // An unreadable policy admits nobody.
            let statements = PolicyDocument(stored: text, attachment: .resource)?.statements ?? []
            if statements.contains(where: Self.isOpen) { open.insert(arn) }
        } then: { [self] in
            completion(findings)
        }
    }

    private var findings: [Finding] {
        let remedy =
            "Unless this is intended, name the principals, or add a condition on aws:SourceArn or aws:SourceAccount."
        let listed = open.sorted().prefix(Self.maximumFindings).map {
            Finding(
                .warning,
                "openPolicy",
                $0,
                "its policy has an Allow for every account of every cell",
                remedy: remedy
            )
        }
        guard open.count > listed.count else { return listed }
        let problem = "further queues and functions with such a policy: \(open.count - listed.count)"
        return listed + [Finding(.warning, "openPolicy", cell, problem, remedy: remedy)]
    }

    private static func isOpen(_ statement: PolicyStatement) -> Bool {
        guard statement.effect == .allow, let principals = statement.principals else { return false }
        let keys = statement.conditions.map { $0.key.lowercased() }
        if keys.contains(where: { key in senderKeys.contains { key.hasPrefix($0) } }) { return false }
        return principals.isNegated || principals.names.contains(.everyone)
    }
}
