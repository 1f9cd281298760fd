import AccessPolicy
import AccessReview
import EventModel
import Trust

/// Describes changes of guardrails and of declared organizations as changes of access.
enum GuardrailAccess {
    /// An edit names its attachments, and replaces the policy if it has one.
    static func change(from former: Guardrail?, to next: Guardrail, by edit: GuardrailEdit) -> AccessChange {
        let entry: (Guardrail.Attachment) -> AccessEntry = { attachment(of: next.name, to: holder($0)) }
        var before: Set<AccessEntry> = Set((former?.attachments ?? []).map(entry))
        var after: Set<AccessEntry> = Set(next.attachments.map(entry))
        let staying: [Guardrail.Attachment] = next.attachments.filter { former?.attachments.contains($0) == true }
        if let former, !staying.isEmpty {
            let more: String = staying.count > 1 ? " (and \(staying.count - 1) more)" : ""
            for (part, isKept) in limits(of: former, keptBy: next) {
                let limit = AccessEntry(.limit, holder: holder(staying[0]) + more, item: part)
                before.insert(limit)
                if isKept { after.insert(limit) }
            }
        }
        let request = AccessIntent(
            adds: Set(edit.attaching.map(entry)),
            removes: Set(edit.detaching.map(entry)),
            replaces: edit.document == nil ? [] : [AccessIntent.Scope(.limit)]
        )
        return AccessChange(before: before, after: after, request: request)
    }

    /// A declaration names the organization of an account, but not the guardrails that follow from it.
    static func change(
        of account: AccountID,
        from former: AccountPlace,
        to next: AccountPlace,
        under guardrails: [Guardrail]
    ) -> AccessChange {
        AccessChange(
            before: entries(of: account, in: former.organization, under: guardrails),
            after: entries(of: account, in: next.organization, under: guardrails),
            request: placing
        )
    }

    /// An invitation puts the accounts of former edges into its own organization.
    ///
    /// `accounts` and `organization` are those that it names. By default, an edge keeps what its name has had.
    static func change(
        inviting name: String,
        accounts: [String],
        organization: String?,
        among edges: [RegistryEntry],
        under guardrails: [Guardrail]
    ) -> AccessChange {
        let namesake: RegistryEntry? = edges.first { $0.name == name }
        let invited: [String] = accounts.isEmpty ? namesake?.accounts ?? [] : accounts
        let isKept: Bool = namesake?.accounts.contains(where: invited.contains) == true
        let next: String? = organization ?? (isKept ? namesake?.organizations.first : nil)
        var before: Set<AccessEntry> = []
        var after: Set<AccessEntry> = []
        for account in invited.compactMap({ AccountID($0) }) {
            let holders: [RegistryEntry] = edges.filter { $0.accounts.contains(account.description) }
            let former: [RegistryEntry] =
                holders.contains { $0.name == name } ? holders.filter { $0.name == name } : holders
            for id in former.flatMap(\.organizations) {
                before.formUnion(entries(of: account, in: OrganizationPlace(id: id), under: guardrails))
            }
            after.formUnion(entries(of: account, in: next.map { OrganizationPlace(id: $0) }, under: guardrails))
        }
        return AccessChange(before: before, after: after, request: placing)
    }

    private static let placing = AccessIntent(replaces: [AccessIntent.Scope(.attachment)])

    private static func entries(of account: AccountID, in place: OrganizationPlace?, under guardrails: [Guardrail])
        -> Set<AccessEntry>
    {
        let binding: [Guardrail] = guardrails.filter { $0.binds(account, in: place) }
        return Set(binding.map { attachment(of: $0.name, to: holder(.account(account))) })
    }

    private static func limits(of former: Guardrail, keptBy next: Guardrail) -> [(part: String, isKept: Bool)] {
        let whole: String = "the guardrail \(former.name)"
        let statements: [(String, Bool)] = former.statements(keptBy: next).map {
            ("all of \($0.name) of \(whole)", $0.isKept)
        }
        guard former.bindsOwnWorkAsRoot else { return statements }
        let asRoot: String =
            "what \(whole) of version 0.4.0 denies the root user, when Busbar forwards or replays events"
        return statements + [(asRoot, next.bindsOwnWorkAsRoot)]
    }

    private static func attachment(of name: String, to holder: String) -> AccessEntry {
        AccessEntry(.attachment, holder: holder, item: "the guardrail \(name)")
    }

    private static func holder(_ attachment: Guardrail.Attachment) -> String {
        switch attachment {
        case .account: "account \(attachment)"
        case .organization: "organization \(attachment)"
        case .path: "path \(attachment)"
        }
    }
}
