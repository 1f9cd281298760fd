import AccessPolicy
import EventModel
import SansIO

/// The operator's guardrails (decision 82). They are asked before all other policies, and their answers are never cached.
extension PolicyDecider {
    /// The principal that guardrails see for Busbar's own work.
    private static let ownService: String = "events.amazonaws.com"

    /// The guardrails in force.
    public var guardrails: GuardrailSet { bindings?.guardrails ?? GuardrailSet() }

    /// Puts guardrails in force. Call it again whenever they or an answer of `places` have changed.
    public func enforce(_ guardrails: GuardrailSet, places: any AccountPlaces) {
        assert(!isSupposing, "a supposition changes nothing")
        self.places = places
        bindings = guardrails.isEmpty ? nil : GuardrailBindings(guardrails)
        directoryRevision += 1
        guard bindings != nil else { return }
        noteChange(of: nil)
        for observer in guardrailObservers { observer(self) }
    }

    /// Runs code as if other guardrails were in force. It must change nothing.
    ///
    /// The guardrails of resources in other cells apply too, so that one cell can judge a whole route.
    public func supposing<Value, Failure: Error>(_ guardrails: GuardrailSet, _ body: () throws(Failure) -> Value)
        throws(Failure) -> Value
    {
        let actual: GuardrailBindings? = bindings
        let wasSupposing: Bool = isSupposing
        defer {
            bindings = actual
            isSupposing = wasSupposing
        }
        bindings = guardrails.isEmpty ? nil : GuardrailBindings(guardrails)
        isSupposing = true
        return try body()
    }

    /// Whether a guardrail is attached to an account.
    public func isGuarded(_ account: AccountID) -> Bool { bindings != nil && !attached(to: account).isEmpty }

    /// Whether a guardrail may bind what one account does to a resource of another. If not, a shortcut may skip the policies.
    package func mayBind(_ account: AccountID, on owner: AccountID, isInRemoteCell: @autoclosure () -> Bool) -> Bool {
        guard bindings != nil else { return false }
        return isGuarded(account) || owner != account && (isSupposing || !isInRemoteCell()) && isGuarded(owner)
    }

    /// Why the guardrails refuse a request, for effects that need no other permission. Nil if they do not.
    ///
    /// With `only`, the statements of the other kind are left out.
    package func guardrailRefusal(of request: AccessRequest, only kind: Guardrail.Kind? = nil, work: WorkBudget)
        -> String?
    {
        finding(for: request, only: kind, work: work)?.text
    }

    /// Why the guardrails of a subscriber refuse what Busbar does for the owner of a bus.
    package func guardrailRefusal(ofOwner request: AccessRequest, work: WorkBudget) -> String? {
        assert(request.isOwnWork, "the owner does not call")
        let binding: BindingGuardrails = self.binding(request, only: .resourceControl)
        let service: Principal = .service(Self.ownService, for: request.subject.account)
        return finding(for: request, by: service, under: binding, work: work)?.text
    }

    /// Whether a guardrail that binds a request uses one of these condition keys.
    package func guardrailsUse(_ keys: [String], for request: AccessRequest) -> Bool {
        guard bindings != nil else { return false }
        let binding: BindingGuardrails = self.binding(request, only: nil)
        return !binding.isEmpty && keys.contains { binding.uses(conditionKey($0), of: request.resourceAccount) }
    }

    /// A refusal by the guardrails.
    struct GuardrailFinding {
        let text: String
        /// Nil if the budget has run out.
        let match: GuardrailMatch?

        var explanation: AccessExplanation {
            guard let match, match.outcome == .denies else {
                return AccessExplanation(verdict: .denied(text), lines: ["undecided: \(text)"])
            }
            let statement: String = "statement \(match.index + 1)" + (match.sid.map { " (\($0))" } ?? "")
            let holder: String = match.kind == .serviceControl ? "caller" : "resource"
            let lines: [String] = [
                "denied by \(statement) of guardrail \(match.name), which binds the account of the \(holder)"
                    + (match.counterpart.map { ". It denies the classic counterpart, \($0)" } ?? ""),
                "No policy of an account overrides a guardrail. Only the operator can change it.",
            ]
            return AccessExplanation(verdict: .denied(text), lines: lines)
        }
    }

    /// `principal` replaces that of the request's subject.
    func finding(
        for request: AccessRequest,
        only kind: Guardrail.Kind? = nil,
        as principal: Principal? = nil,
        work: WorkBudget
    ) -> GuardrailFinding? {
        guard bindings != nil else { return nil }
        let binding: BindingGuardrails = self.binding(request, only: kind)
        guard !binding.isEmpty else { return nil }
        guard request.isOwnWork else {
            return finding(for: request, by: principal ?? actor(of: request), under: binding, work: work)
        }
        let service: Principal = .service(Self.ownService, for: request.subject.account)
        let present: GuardrailFinding? = finding(for: request, by: service, under: binding, work: work)
        if present?.match?.outcome == .denies { return present }
        return finding(for: request, by: actor(of: request), under: binding.bindingOwnWorkAsRoot, work: work)
            ?? present
    }

    /// Whether a guardrail hides a field of the events of a bus from the subject.
    func guardrailsHideFields(from request: AccessRequest, work: WorkBudget) -> Bool {
        guard guardrailsUse(["busbar:Member"], for: request) else { return false }
        let binding: BindingGuardrails = self.binding(request, only: nil)
        let policies: ApplicablePolicies = binding.policies(of: request.resourceAccount)
        var question: AuthorizationRequest = guardrailQuestion(request, by: actor(of: request), for: policies)
        if isHostedElsewhere(request.owner) { question.unknownKeys.insert(.resourceTags) }
        guard let counterparts = counterparts(of: question, for: request, under: policies, work: work) else {
            return true
        }
        return binding.hidesFields(from: question, or: counterparts)
    }

    /// The classic counterparts of a question. It takes the steps for deciding them and the question; nil if there are not enough.
    private func counterparts(
        of question: AuthorizationRequest,
        for request: AccessRequest,
        under policies: ApplicablePolicies,
        work: WorkBudget
    ) -> [ClassicCounterpart]? {
        guard policies.spend(on: question, from: work) else { return nil }
        let all: [ClassicCounterpart] = ClassicCounterpart.all(
            of: question,
            defining: request.rule,
            busOfSubscriber: busOfSubscriber
        )
        return all.allSatisfy { policies.spend(on: $0.request, from: work) } ? all : nil
    }

    /// The other policies refuse a subject that does not exist.
    private func actor(of request: AccessRequest) -> Principal {
        identities.identity(request.subject)?.principal ?? directory.root(request.subject.account).principal
    }

    private func guardrailQuestion(_ request: AccessRequest, by actor: Principal, for policies: ApplicablePolicies)
        -> AuthorizationRequest
    {
        var question: AuthorizationRequest = authorizationRequest(request, by: actor)
        if request.isInRemoteCell { question.unknownKeys.insert(.resourceTags) }
        if actor.kind == .service {
            // The usual Deny by address tests this key to spare what services do.
            question.context.remove(.viaAWSService)
            question.unknownKeys.subtract([.sourceAddress, .clientHeaders])
        }
        addOwnerKeys(of: request, to: &question, for: policies)
        addActingAccountKeys(of: request, to: &question, for: policies)
        return question
    }

    private func finding(
        for request: AccessRequest,
        by actor: Principal,
        under binding: BindingGuardrails,
        work: WorkBudget
    ) -> GuardrailFinding? {
        guard !binding.isEmpty else { return nil }
        let account: AccountID = request.subject.account
        let policies: ApplicablePolicies = binding.policies(of: request.resourceAccount)
        let question: AuthorizationRequest = guardrailQuestion(request, by: actor, for: policies)
        guard let counterparts = counterparts(of: question, for: request, under: policies, work: work) else {
            return GuardrailFinding(text: Self.excess(request), match: nil)
        }
        guard let match = binding.match(question, or: counterparts) else { return nil }
        let guardrail: String = "guardrail \(match.name)"
        let text: String =
            switch match.outcome {
            case .denies: GuardrailRefusal.denialText(for: question, by: match.name, as: match.kind)
            case .needsResourceOrganization: Self.undecidedText(needing: request.owner, for: guardrail)
            case .needsPrincipalOrganization: Self.undecidedText(needing: account, for: guardrail)
            case .unreadable: GuardrailRefusal.undecidedText(because: "this release cannot read \(guardrail).")
            }
        return GuardrailFinding(text: text, match: match)
    }

    /// Each cell asks about the principals and the resources whose keys it knows, so those of other cells are left out.
    private func binding(_ request: AccessRequest, only kind: Guardrail.Kind?) -> BindingGuardrails {
        var binding: BindingGuardrails = BindingGuardrails()
        var isOwnPrincipal: Bool = true
        if case .remote = request.subject { isOwnPrincipal = isSupposing }
        if kind != .resourceControl, isOwnPrincipal { binding.ofPrincipal = attached(to: request.subject.account) }
        guard kind != .serviceControl, !request.isInRemoteCell || isSupposing else { return binding }
        let ofResource: [Guardrail] = attached(to: request.resourceAccount)
        if !ofResource.isEmpty, request.owner == request.resourceAccount { binding.ofResource = ofResource }
        return binding
    }

    /// The configuration and the registry both count, so that an edge cannot leave its organization by editing its file.
    private func attached(to account: AccountID) -> [Guardrail] {
        bindings?.attached(to: account) {
            [organization(of: account), places?.place(of: account).organization, formerOrganization(of: account)]
        } ?? []
    }

    /// Why the guardrails of a role's account do not let a service assume it. Those of the source's account bind what the role does.
    package func guardrailRefusal(
        toAssume role: String,
        of account: AccountID,
        by service: String,
        for source: RoleSource,
        work: WorkBudget
    )
        -> String?
    {
        guard isGuarded(account) else { return nil }
        var resource: PolicyResource = PolicyResource(arn: role, account: account, region: nil)
        if let found = identities.serviceRole(role, in: account) {
            resource = resource.tagged(as: found)
            resource.aliases = [found.arn]
        }
        return guardrailRefusal(of: source.request(toAssume: resource, by: service), only: .resourceControl, work: work)
    }
}
