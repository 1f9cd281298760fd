import AccessPolicy
import Advice
import Assembly
import Authorization
import EventModel
import Membership
import NodeSettings
import NodeSupport
import Router
import StorePorts
import Trust

/// `/guardrails`, which `busbar guardrail` asks. Belongs to the shard.
package struct GuardrailEndpoints {
    /// Each is compared with all known accounts.
    private static let maximumProposals: Int = 2

    private let keeper: GuardrailKeeper
    private let node: AssembledNode
    private var router: EventRouter { node.router }

    package init(_ keeper: GuardrailKeeper, node: AssembledNode) {
        self.keeper = keeper
        self.node = node
    }

    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.guardrails) { _, reply in reply.send(listing) }
        routes.serve(\.putGuardrail) { input, reply in
            let guardrail: Guardrail = try input.guardrail(checkedBy: router)
            let put: ([String]) -> Void = { openings in
                keeper.put(guardrail) { result in
                    reply.conclude(result.map { Self.view($0, warnings: warnings(about: guardrail) + openings) })
                }
            }
            guard GuardrailSurvey.replaced(by: guardrail, in: node) != nil else { return put([]) }
            GuardrailSurvey(of: guardrail, in: node).run { result in
                switch result {
                case .success(let report): put(report.openings)
                case .failure(let error): reply.refuse("the schedules cannot be read: \(error.message)", status: 503)
                }
            }
        }
        GuardrailDryRunEndpoint(node: node, advise: warnings(about:)).serve(routes)
        routes.serve(\.removeGuardrail) { input, reply in
            keeper.remove(input.name) { result in reply.conclude(result.map { Self.view($0) }) }
        }
        routes.serve(\.placeAccount) { input, reply in
            guard let account = AccountID(input.account), let place = input.value else {
                return reply.refuse(PlaceInput.usage)
            }
            keeper.declare(account, in: place) { result in reply.conclude(result.map { Self.view($0) }) }
        }
    }

    /// What is doubtful about a guardrail's policy and its attachments.
    private func warnings(about guardrail: Guardrail) -> [String] {
        let binding: Set<Guardrail.Attachment>? = keeper.bindingAttachments(hosting: router.catalog.declared)
        let advisor: PolicyTreeAdvice = PolicyTreeAdvice(attachment: .guardrail, vocabulary: router.decider.vocabulary)
        let unmatched: [String] = Self.unmatched(guardrail, among: binding)
        let known: [String] = unmatched.isEmpty ? [] : (binding ?? []).map(\.description)
        return advisor.all(on: guardrail.document).map(\.description)
            + unmatched.enumerated().map { index, name in
                "the attachment \(name) binds no account that this cell knows. Check its spelling, unless such accounts will follow."
                    + (index < Self.maximumProposals ? OrganizationAdvice.proposal(for: name, among: known) : "")
            }
    }

    private static func unmatched(_ guardrail: Guardrail, among binding: Set<Guardrail.Attachment>?) -> [String] {
        guardrail.attachments.filter { binding?.contains($0) == false }.map(\.description)
    }

    private var listing: GuardrailListing {
        let binding: Set<Guardrail.Attachment>? = keeper.bindingAttachments(hosting: router.catalog.declared)
        return GuardrailListing(
            guardrails: keeper.book.guardrails.guardrails.map { guardrail in
                GuardrailListing.Item(
                    name: guardrail.name,
                    types: guardrail.kinds.map(\.rawValue),
                    attachments: guardrail.attachments.map(\.description),
                    unmatched: Self.unmatched(guardrail, among: binding),
                    policy: guardrail.document,
                    bindsOwnWorkAsRoot: guardrail.bindsOwnWorkAsRoot ? true : nil
                )
            },
            places: keeper.book.declared.sorted { $0.key < $1.key }.map { account, place in
                GuardrailListing.Place(
                    account: account.description,
                    place: place.organization.map { $0.paths.first ?? $0.id } ?? PlaceInput.outside
                )
            },
            source: keeper.registrar?.cell,
            lagging: keeper.lagging.map(Self.view(of:))
        )
    }

    private static func view(_ change: GuardrailChange, warnings: [String] = []) -> GuardrailChangeView {
        GuardrailChangeView(changed: change.isChanged, warnings: warnings, lagging: change.lagging.map(view(of:)))
    }

    private static func view(of lag: GuardrailLag) -> GuardrailLagView {
        GuardrailLagView(name: lag.name, role: lag.isEdge ? "edge" : "cell", problem: lag.problem)
    }
}
