import AccessPolicy
import Advice
import Archiving
import Assembly
import Authorization
import EventModel
import IAM
import Mappings
import Pipes
import Router
import SansIO
import ServiceKit

/// Finds the stored patterns and policies with likely mistakes. AWS's API has no place to tell their authors.
///
/// A tenant's document may have a secret, so a finding quotes only guardrails.
package final class AdviceCheck {
    /// A stored document. Its ARN is made only for a finding.
    private struct Document {
        enum Kind {
            case pattern(PatternAdvice.Subject)
            case policy(PolicyDocument.Attachment, name: String)
        }

        let kind: Kind
        let text: String
        let subject: () -> String
    }

    private static let check: String = "advice"
    private static let remedy: String =
        "Tell the owner, who sees the details in the console, or with `busbar policy check` or `busbar pattern test`."
    private static let maximumFindings: Int = 20
    private static let documentsPerTurn: Int = 64
    /// `doctor` must respond on a cell of any size.
    private static let patience: Duration = .seconds(5)

    private let node: AssembledNode
    private var router: EventRouter { node.router }
    private let cell: String
    private let deadline: Timestamp
    private var found: [Finding] = []
    private var uncheckedCount: Int = 0

    package init(_ node: AssembledNode, cell: String) {
        self.node = node
        self.cell = cell
        deadline = node.router.clock.now + Self.patience
    }

    package func run(completion: @escaping ([Finding]) -> Void) {
        let clock: any ClockPort = router.context.clock
        let state: CatalogState = router.catalog.state
        var documents: [Document] = guardrails + resourcePolicies + archivePatterns
        clock.inPieces(Array(state.entries.keys)[...], for: .node) { [self] bus in
            documents += rulePatterns(on: bus)
        } then: { [self] in
            clock.inPieces(Array(state.accounts)[...], for: .node, of: Self.documentsPerTurn) { [self] account in
                documents += identityPolicies(of: account) + filters(of: account)
            } then: { [self] in
                clock.inPieces(documents[...], for: .node, of: Self.documentsPerTurn, examine) { [self] in
                    completion(findings)
                }
            }
        }
    }

    private var guardrails: [Document] {
        router.decider.guardrails.guardrails.map { guardrail in
            Document(kind: .policy(.guardrail, name: "its policy"), text: guardrail.document) {
                "guardrail \(guardrail.name)"
            }
        }
    }

    private var resourcePolicies: [Document] {
        router.storedPolicies.map {
            Document(kind: .policy(.resource, name: "its policy"), text: $0.text, subject: $0.resourceARN)
        }
    }

    private var archivePatterns: [Document] {
        router.catalog.state.archives.compactMap { address, archive in
            archive.pattern.map { Document(kind: .pattern(.events), text: $0) { address.arn } }
        }
    }

    private func rulePatterns(on bus: BusAddress) -> [Document] {
        router.catalog.state.ruleNames(on: bus).compactMap { (name: String) -> Document? in
            // The rule of an archive has the archive's pattern.
            guard let rule = router.catalog.state.rule(name, on: bus), rule.managedBy == nil else { return nil }
            return rule.pattern.map { Document(kind: .pattern(.events), text: $0) { bus.ruleARN(name) } }
        }
    }

    /// The check of the configuration covers the declared ones.
    private func identityPolicies(of account: AccountID) -> [Document] {
        node.iam.storedPolicies(of: account).map { policy in
            Document(kind: .policy(policy.attachment, name: policy.name), text: policy.text) { policy.arn }
        }
    }

    private func filters(of account: AccountID) -> [Document] {
        var documents: [Document] = []
        for key in node.mappings.table.keys(of: account) {
            for text in node.mappings.table[key]?.patterns ?? [] {
                documents.append(Document(kind: .pattern(.messages), text: text) { key.mappingARN })
            }
        }
        for key in node.pipes.table.keys(of: account) {
            for text in node.pipes.table[key]?.unencryptedPatterns ?? [] {
                documents.append(Document(kind: .pattern(.messages), text: text) { key.pipeARN })
            }
        }
        return documents
    }

    private func examine(_ document: Document) {
        guard router.clock.now < deadline, document.text.utf8.count <= PolicyDecider.maximumAdvisedBytes else {
            uncheckedCount += 1
            return
        }
        let name: String
        let advice: [Advice]
        switch document.kind {
        case .pattern(let subject):
            name = subject == .events ? "its pattern" : "its filter"
            advice = PatternAdvice.all(on: document.text, for: subject)
        case .policy(let attachment, let policyName):
            name = policyName
            advice = router.decider.advice(onPolicy: document.text, attachment: attachment)
        }
        guard let first = advice.first else { return }
        if case .policy(.guardrail, _) = document.kind {
            let problem: String = "\(name), \(first)" + (advice.count > 1 ? " (and \(advice.count - 1) more)" : "")
            let remedy: String = "`busbar policy check --kind guardrail` lists all warnings. Put the guardrail again."
            return found.append(Finding(.warning, Self.check, document.subject(), problem, remedy: remedy))
        }
        let problem: String =
            "\(name) has \(advice.count == 1 ? "a likely mistake" : "\(advice.count) likely mistakes")"
        found.append(Finding(.warning, Self.check, document.subject(), problem, remedy: Self.remedy))
    }

    private var findings: [Finding] {
        let sorted: [Finding] = found.sorted { ($0.subject, $0.problem) < ($1.subject, $1.problem) }
        var listed: [Finding] = Array(sorted.prefix(Self.maximumFindings))
        if found.count > listed.count {
            let problem: String = "further patterns and policies with likely mistakes: \(found.count - listed.count)"
            listed.append(Finding(.warning, Self.check, cell, problem, remedy: Self.remedy))
        }
        if uncheckedCount > 0 {
            let problem: String = "patterns and policies that were too large or too many to check: \(uncheckedCount)"
            listed.append(Finding(.warning, Self.check, cell, problem, remedy: Self.remedy))
        }
        return listed
    }
}
