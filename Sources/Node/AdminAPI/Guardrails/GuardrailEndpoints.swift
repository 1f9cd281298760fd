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
            findOpenings(by: guardrail, orRefuse: reply.refuse) { openings in
                keeper.put(guardrail) { result in
                    reply.conclude(result.map { Self.view($0, warnings: warnings(about: guardrail) + openings) })
                }
            }
        }
        routes.serve(\.previewGuardrail) { input, reply in
            let edit: GuardrailEdit = try input.edit()
            let next: Guardrail = try checked(edit)
            let present: GuardrailListing.Item? = listing.guardrails.first { $0.name == edit.name }
            let added: [Guardrail.Attachment] = edit.attaching.filter {
                present?.attachments.contains($0.description) != true
            }
            let unmatched: [String] = doubts(about: next.attached(to: added)).map { "The \($0)" }
            findOpenings(by: next, orRefuse: reply.refuse) { openings in
                reply.send(GuardrailPreview(present: present, unmatched: unmatched, opened: openings))
            }
        }
        routes.serve(\.editGuardrail) { input, reply in
            let edit: GuardrailEdit = try input.edit()
            let next: Guardrail = try checked(edit)
            let warnings: [String] =
                (edit.document == nil ? [] : advice(on: next))
                + edit.detaching.compactMap { remark(onDetaching: $0, from: next) }
            keeper.edit(edit) { result in reply.conclude(result.map { Self.view($0, warnings: warnings) }) }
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

    /// The guardrail that an edit would make now. Throws if the edit cannot do what it says.
    private func checked(_ edit: GuardrailEdit) throws -> Guardrail {
        try keeper.requireOwnGuardrails()
        let former: Guardrail? = keeper.book.guardrails[edit.name]
        let next: Guardrail = try edit.applied(to: former)
        try next.refuseDeadDeny(in: router)
        for target in edit.detaching where former?.attachments.contains(target) != true {
            guard let wider = attachment(of: next, covering: target) else { continue }
            throw AdminRefusal(
                "nothing is changed, because the guardrail binds \(target) through \(wider). Detach that, and attach its "
                    + "other accounts or paths",
                status: 409
            )
        }
        return next
    }

    private func remark(onDetaching target: Guardrail.Attachment, from next: Guardrail) -> String? {
        if let wider = attachment(of: next, covering: target) {
            return "the guardrail still binds \(target) through \(wider)"
        }
        let wasAttached: Bool = keeper.book.guardrails[next.name]?.attachments.contains(target) == true
        return wasAttached ? nil : "the guardrail was not attached to \(target)"
    }

    /// An attachment that binds all accounts of another.
    private func attachment(of guardrail: Guardrail, covering target: Guardrail.Attachment) -> Guardrail.Attachment? {
        guardrail.attachments.first { wider in
            switch (wider, target) {
            case (_, .account(let account)): wider.covers(account, in: keeper.place(of: account).organization)
            case (.organization(let id), .path(let path)): path.hasPrefix(id + "/")
            case (.path(let start), .path(let path)): path.hasPrefix(start)
            default: false
            }
        }
    }

    /// Finds the routes that open when a guardrail of version 0.4.0 gets the present meaning.
    private func findOpenings(
        by guardrail: Guardrail,
        orRefuse refuse: @escaping (any Error) -> Void,
        then: @escaping ([String]) -> Void
    ) {
        guard GuardrailSurvey.replaced(by: guardrail, in: node) != nil else { return then([]) }
        GuardrailSurvey(of: guardrail, in: node).run { result in
            switch result {
            case .success(let report): then(report.openings)
            case .failure(let error):
                refuse(AdminRefusal("the schedules cannot be read: \(error.message)", status: 503))
            }
        }
    }

    /// What is doubtful about a guardrail's policy and its attachments.
    private func warnings(about guardrail: Guardrail) -> [String] {
        advice(on: guardrail) + doubts(about: guardrail).map { "the \($0)" }
    }

    private func advice(on guardrail: Guardrail) -> [String] {
        let advisor = PolicyTreeAdvice(attachment: .guardrail, vocabulary: router.decider.vocabulary)
        return advisor.all(on: guardrail.document).map(\.description)
    }

    /// A sentence without its article for each attachment that binds no known account.
    private func doubts(about guardrail: Guardrail) -> [String] {
        let binding: Set<Guardrail.Attachment>? = keeper.bindingAttachments(hosting: router.catalog.declared)
        let unmatched: [String] = Self.unmatched(guardrail, among: binding)
        let known: [String] = unmatched.isEmpty ? [] : (binding ?? []).map(\.description)
        return unmatched.enumerated().map { index, name in
            "attachment \(name) binds no account that this cell knows. Check its spelling, unless such accounts will follow."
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
        GuardrailLagView(
            name: lag.name,
            role: lag.isEdge ? "edge" : "cell",
            problem: lag.problem,
            refuses: lag.state == .refusing ? true : nil
        )
    }
}
