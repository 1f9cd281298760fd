import AccessPolicy
import Advice
import EventModel
import SansIO

/// Decides access by the caller's policies and by the resource's policy.
public final class PolicyDecider: AccessDecider {
    /// Called with the fault of a stored policy that cannot be read. All requests to the resource are then refused, except that
    /// the root of a queue's account may replace the queue's policy.
    public var onUnreadablePolicy: (String) -> Void = { _ in }
    /// The actions and condition keys that requests can have. Warnings about a policy name the others.
    public var vocabulary: PolicyVocabulary = PolicyVocabulary()
    /// The known principals. A new directory takes effect with the next decision.
    public var directory: IdentityDirectory {
        get { identities.directory }
        set {
            identities.directory = newValue
            bindings?.forget()
            directoryRevision += 1
            noteChange(of: nil)
        }
    }
    /// The identities that tenants manage. The decider does not keep it alive.
    package var store: (any PrincipalStore)? {
        get { identities.store }
        set {
            identities.store = newValue
            directoryRevision += 1
        }
    }

    /// A request for the policies, or a refusal without them.
    enum Question {
        case ask(AuthorizationRequest, ApplicablePolicies)
        case refused(String)
    }

    let clock: any ClockPort
    let identities: IdentityResolver
    /// See ``prepare(_:work:then:)``.
    let preparations: SerialChanges
    /// The attempt of ``inTurns(of:work:attempt:then:)`` that is running.
    var rehearsal: Rehearsal?
    /// For each account that has needed a rehearsal.
    var rehearsalLines: [AccountID: SerialChanges] = [:]
    /// The answers of rehearsals, so that a repeated call compiles nothing.
    var keptAnswers: KeptAnswers
    /// Grows with each change of the identities or of the organizations.
    var directoryRevision: UInt64 = 0
    /// Nil while there is no guardrail.
    var bindings: GuardrailBindings?
    var places: (any AccountPlaces)?
    var isSupposing: Bool = false
    /// The accounts whose data this cell keeps without hosting them, with the organization that each had last.
    var removedAccounts: [AccountID: AccountPlace] = [:]
    package var namesakes = Namesakes()
    /// Whether another cell is known to host an account.
    package var isHostedElsewhere: (AccountID) -> Bool = { _ in false }
    /// Finds the ARN of the bus that a subscriber of this cell reads, by the subscriber's ARN.
    package var busOfSubscriber: (String) -> String? = { _ in nil }
    /// Called when guardrails may refuse more than before, so that calls which wait are authorized anew.
    package var guardrailObservers: [(PolicyDecider) -> Void] = []
    /// Called when the identities, access keys, KMS keys or state of an account change; with nil for declared identities and guardrails. It must decide nothing.
    package var changeObservers: [(AccountID?) -> Void] = []
    private var compiled: PolicyCache
    /// By the spelling in requests.
    private var conditionKeys: [TextKey: ConditionKey] = [:]
    /// How many requests were allowed by a ``RecentGrants/Grant``.
    package private(set) var repeatedGrants: Int = 0
    private static let cachedConditionKeys: Int = 4_096

    /// An explanation decides the request, and then describes what each statement lacks.
    static let explanationPasses: Int = 3

    /// The longest policy that is checked for likely mistakes, which takes more than linear time.
    package static let maximumAdvisedBytes: Int = 20 << 10

    /// Creates a decider. Its caches of compiled policies, identities and answers keep at most 28 times `cacheBytes`.
    public init(clock: any ClockPort, directory: IdentityDirectory = IdentityDirectory(), cacheBytes: Int = 8 << 20) {
        self.clock = clock
        preparations = SerialChanges(charging: clock)
        compiled = PolicyCache(bytes: cacheBytes)
        keptAnswers = KeptAnswers(bytes: 8 * cacheBytes)
        identities = IdentityResolver(directory, cacheBytes: cacheBytes)
    }

    /// The steps that all decisions so far have taken to find and compile stored policies.
    package var loadingSteps: Int { compiled.steps + identities.loadingSteps }

    /// Makes the next decisions read an account's identities from the ``store`` again.
    package func invalidate(_ account: AccountID) {
        identities.invalidate(account)
        noteChange(of: account)
    }

    /// Has the calls that wait for an account, or for its resources, authorized anew.
    package func noteChange(of account: AccountID?) {
        for observer in changeObservers { observer(account) }
    }

    /// Decides a request.
    public func decide(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        let verdict: AccessVerdict = decideByPolicies(request, work: work)
        // Only a caller whom the policies allow learns of a removal.
        guard !removedAccounts.isEmpty || !namesakes.isEmpty, verdict.isAllowed, let text = postponement(of: request)
        else { return verdict }
        return .denied(text)
    }

    @inline(__always)
    private func decideByPolicies(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        if bindings != nil, let text = guardrailRefusal(of: request, work: work) { return .denied(text) }
        // Without a policy nothing else can refuse the owner's root (spec: control §8.8). This is the case for every local event.
        if request.policy == nil, case .principal(let arn, let account) = request.subject,
            account == request.resourceAccount,
            Self.isRoot(arn)
        {
            return .allowed
        }
        if let rehearsal, rehearsal.work === work { return answer(.access, request, in: rehearsal) }
        return evaluate(request, work: work)
    }

    func evaluate(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        if repeatsGrant(request, work: work) { return .allowed }
        let spentBefore: Int = work.spent
        switch question(request, omitsUnusedContext: true, work: work) {
        case .refused(let text): return .denied(text)
        case .ask(let question, let policies):
            let decision = PolicyEvaluator.decide(question, under: policies)
            if !request.needsAllow, case .deny(.implicit) = decision { return .allowed }
            guard let text = decision.denialText(for: question) else {
                keepGrant(of: request, under: policies, steps: work.spent - spentBefore, work: work)
                return .allowed
            }
            if let text = undecidedText(of: request, question, decision, under: policies) { return .denied(text) }
            var remarks = [question.unknownKeysRemark(under: policies)]
            if case .deny(.implicit) = decision {
                remarks.append(policies.resource?.remedy(forForeignSource: question))
            }
            // The cell that sends the event must learn why its organization did not help.
            if case .remote = request.subject { remarks.append(remark(request, policies)) }
            return .denied(remarks.compactMap { $0 }.reduce(text) { "\($0) (\($1))" })
        }
    }

    /// Whether the same policies have allowed the same request before. It then takes the steps of that decision.
    private func repeatsGrant(_ request: AccessRequest, work: WorkBudget) -> Bool {
        guard let grant = identities.grant(for: request), grant.steps <= work.remaining,
            grant.policy == policyNumber(of: request, work: work)
        else { return false }
        work.spend(grant.steps)
        repeatedGrants += 1
        return true
    }

    /// Keeps an allowed request, unless its decision has read more than the request and the caller's identity.
    private func keepGrant(of request: AccessRequest, under policies: ApplicablePolicies, steps: Int, work: WorkBudget)
    {
        if case .service = request.subject { return }
        let usesContext: Bool = policies.usesAnyKey
        guard !Self.managesIdentities(request), (request.policy == nil) == (policies.resource == nil),
            !usesContext || !policies.readsOutsideState
        else { return }
        let policy: UInt64? = policyNumber(of: request, work: work)
        identities.keep(
            RecentGrants.Grant(request, policy: policy, usesContext: usesContext, steps: steps),
            for: request.subject
        )
    }

    private func policyNumber(of request: AccessRequest, work: WorkBudget) -> UInt64? {
        guard let text = request.policy else { return nil }
        return compiledEntry(text, work: work).number
    }

    /// Decides a request and explains why.
    public func explain(_ request: AccessRequest, work: WorkBudget) -> AccessExplanation {
        if let found = finding(for: request, work: work) { return found.explanation }
        switch question(request, passes: Self.explanationPasses, work: work) {
        case .refused(let text):
            return AccessExplanation(verdict: .denied(text), lines: ["refused: \(text)"])
        case .ask(let question, let policies):
            let reasons: PolicyExplanation = PolicyEvaluator.explain(question, under: policies)
            if let text = undecidedText(of: request, question, reasons.decision, under: policies) {
                return AccessExplanation(verdict: .denied(text), lines: ["undecided: \(text)"])
            }
            if reasons.decision.isAllowed, let text = postponement(of: request) {
                return AccessExplanation(verdict: .denied(text), lines: ["undecided: \(text)"])
            }
            var explanation = AccessExplanation(reasons, of: question)
            explanation.lines += origins(request.subject, explanation)
            if let remark = remark(request, policies) { explanation.lines.append(remark) }
            if let remark = question.unknownKeysRemark(under: policies) { explanation.lines.append(remark) }
            if request.policy != nil, Self.isAboveThePolicy(request) {
                explanation.lines.append("No policy of a queue can refuse this to the root of the queue's account.")
            }
            return explanation
        }
    }

    /// Says where the caller's rights come from.
    private func origins(_ subject: AccessRequest.Subject, _ explanation: AccessExplanation) -> [String] {
        guard let statement = explanation.statement, statement.policy == "\(PolicyKind.identity)",
            let name = identities.identity(subject)?.policyNames.dropFirst(statement.policyIndex).first
        else { return [] }
        return ["Identity-based policy \(statement.policyIndex + 1) is \(name)."]
    }

    /// What is known about the organization of the caller's account, if the policy of the resource depends on it.
    private func remark(_ request: AccessRequest, _ policies: ApplicablePolicies) -> String? {
        guard policies.resource?.asksForOrganization == true else { return nil }
        switch request.subject {
        case .remote(_, _, let account, let organization) where !directory.declares(account):
            return organization.remark(on: account)
        case .principal, .role, .session, .remote:
            let account = request.subject.account
            guard let id = directory.attributes(of: account).organizationID else {
                return "Account \(account) is in no organization: its configuration here has no `organization`."
            }
            return "Account \(account) is in organization \(id), as this cell's configuration says."
        case .service: return nil
        }
    }

    /// Whether a caller's ARN is that of an account's root: `arn:aws:iam::` and twelve digits come before `:root`. The names of
    /// other partitions are longer.
    package static func isRoot(_ arn: String) -> Bool {
        guard arn.utf8.span.extracting(last: 5).equals(":root") else { return false }
        return arn.utf8.count == 30 || ARN(arn)?.resource == "root"
    }

    /// Takes the steps for as many passes through the policies as the caller makes. With `omitsUnusedContext`, the request
    /// suits only the policies that are returned with it.
    func question(
        _ request: AccessRequest,
        passes: Int = 1,
        omitsUnusedContext: Bool = false,
        omitsOwnPolicies: Bool = false,
        work: WorkBudget
    ) -> Question {
        guard !work.isExhausted else { return .refused(Self.excess(request)) }
        let found: IdentityDirectory.Identity? =
            omitsOwnPolicies
            ? identities.identityWithoutPolicies(request.subject)
            : identities.compiledIdentity(request.subject, work: work)
        guard let identity = found else {
            return .refused("The caller's identity \(request.subject.name) is not one that policies know.")
        }
        var question = requestWithoutContext(request, by: identity.principal)
        if case .service(_, _, let account) = request.subject {
            question.noteService(for: account, on: request.resourceAccount)
        }
        if identity.isClosed {
            return .refused(Self.refusal(question, missing: .identity) + " (one of its policies cannot be read)")
        }
        if let reason = placeholderRefusal(request, by: identity) {
            let head = "User: \(identity.principal.arn) is not authorized to perform: \(request.action)"
            return .refused("\(head) on resource: \(request.resource) because \(reason)")
        }
        var policies = ApplicablePolicies(
            resource: nil,
            resourceAccount: request.resourceAccount,
            identity: identity.policies,
            permissionsBoundary: identity.permissionsBoundary,
            session: identity.sessionPolicies.first
        )
        if identity.sessionPolicies.count > 1 {
            policies.otherSessionPolicies = Array(identity.sessionPolicies.dropFirst())
        }
        // A remote node owns no resource, even if its certificate covers the owner: the resource's policy must allow it.
        if case .remote = request.subject { policies.demandsResourceGrant = true }
        let isAbove = Self.isAboveThePolicy(request) || repairsKeyPolicy(request, work: work)
        if !isAbove, let text = request.policy {
            // A policy that cannot be read allows nothing.
            guard let policy = resourcePolicy(text, work: work) else {
                return .refused(Self.refusal(question, missing: .resource) + " (the policy cannot be read)")
            }
            policies.resource = policy
        }
        if !omitsUnusedContext || policies.usesAnyKey {
            addContext(of: request, to: &question)
            addOwnerKeys(of: request, to: &question, for: policies)
        }
        let asksKeyPolicy = request.policy != nil && !isAbove && request.action.hasBytePrefix("kms:")
        // The remark on unknown keys takes two further decisions.
        let passes = passes + (asksKeyPolicy ? 1 : 0) + (question.unknownKeys.rawValue == 0 ? 0 : 2)
        guard policies.spend(on: question, passes: passes, from: work) else { return .refused(Self.excess(request)) }
        if asksKeyPolicy {
            // Identity policies and the root count only where the key policy allows them (spec: kms §3).
            var alone = ApplicablePolicies(
                resource: policies.resource,
                resourceAccount: request.resourceAccount,
                identity: .allowAll
            )
            alone.demandsResourceGrant = true
            if !PolicyEvaluator.decide(question, under: alone).isAllowed { policies.demandsResourceGrant = true }
        }
        return .ask(question, policies)
    }

    static func excess(_ request: AccessRequest) -> String {
        "User: \(request.subject.name) is not authorized to perform: \(request.action) because "
            + WorkBudget.excess("comparing the values of the request with the policies")
    }

    /// A placeholder role has the rights of its account. So it cannot manage identities, and it would take a caller without full
    /// rights beyond its policies.
    private func placeholderRefusal(_ request: AccessRequest, by identity: IdentityDirectory.Identity) -> String? {
        guard Self.managesIdentities(request) else { return nil }
        guard request.action == PolicyAction.passRole.name else {
            return identity.origin == .placeholder ? "its role is a placeholder" : nil
        }
        guard request.needsAllow, isPlaceholder(request.resource, in: request.resourceAccount), !identity.hasFullRights
        else { return nil }
        return "the role is a placeholder: it does not exist, and so has all rights of the account. Only a caller with "
            + "full rights may pass it: the root, or an unrestricted user of the configuration. "
            + "Create the role and give it a policy first."
    }

    /// The decision of such a request may read other identities than the caller's.
    private static func managesIdentities(_ request: AccessRequest) -> Bool {
        let action: Span<UInt8> = request.action.utf8.span
        return action.starts(with: "iam:") || action.starts(with: "sts:")
    }

    /// Whether one of the policies that apply to a request uses one of these condition keys, or the request is refused without them.
    public func dependsOn(_ keys: [String], for request: AccessRequest, work: WorkBudget) -> Bool {
        if guardrailsUse(keys, for: request) { return true }
        guard case .ask(_, let policies) = question(request, work: work) else { return true }
        return keys.contains { policies.uses(conditionKey($0)) }
    }

    /// What the root of an account may do to the account's queues whatever their policies deny, so that no policy locks a queue
    /// for good (spec: control §13.2). Its messages are not among that.
    private static let rootActions: Set = [
        "sqs:AddPermission", "sqs:CreateQueue", "sqs:DeleteQueue", "sqs:GetQueueAttributes", "sqs:GetQueueUrl",
        "sqs:ListDeadLetterSourceQueues", "sqs:ListQueueTags", "sqs:RemovePermission", "sqs:SetQueueAttributes",
        "sqs:TagQueue", "sqs:UntagQueue",
    ]

    private static func isAboveThePolicy(_ request: AccessRequest) -> Bool {
        guard case .principal(let arn, let account) = request.subject, account == request.resourceAccount else {
            return false
        }
        return request.action.hasBytePrefix("sqs:") && isRoot(arn) && rootActions.contains(request.action)
    }

    /// A stored value that fails closed can deny everything to everybody, and a locked key would take its data with it.
    private func repairsKeyPolicy(_ request: AccessRequest, work: WorkBudget) -> Bool {
        guard request.action.hasBytePrefix("kms:"), ["kms:GetKeyPolicy", "kms:PutKeyPolicy"].contains(request.action),
            case .principal(let arn, request.resourceAccount) = request.subject, Self.isRoot(arn),
            let text = request.policy, let compiled = resourcePolicy(text, work: work)
        else { return false }
        work.charge(PolicyWeight(text).steps)
        // No request can store such a policy, so nobody can use this to get around a valid one.
        return (try? PolicyDocument(parsingQueuePolicy: compiled.document.text)) == nil
    }

    private static func refusal(_ question: AuthorizationRequest, missing: PolicyKind) -> String {
        PolicyDecision.deny(.implicit(missing: missing)).denialText(for: question) ?? "denied"
    }

    func conditionKey(_ name: String) -> ConditionKey {
        if let key = conditionKeys[TextKey(name)] { return key }
        let key = ConditionKey(name)
        guard name.utf8.count <= 256, conditionKeys.count < Self.cachedConditionKeys
        else { return key }
        conditionKeys[TextKey(name)] = key
        return key
    }

    /// Whether the request of a service is refused only because no condition names the account for which it acts.
    package func lacksSourceCondition(_ request: AccessRequest, work: WorkBudget) -> Bool {
        guard case .ask(let question, let policies) = question(request, passes: 2, work: work) else { return false }
        return !PolicyEvaluator.decide(question, under: policies).isAllowed
            && policies.resource?.remedy(forForeignSource: question) != nil
    }

    /// The users and roles of an account that an Allow of a resource's policy names.
    package func principals(of account: AccountID, allowedBy policy: String, work: WorkBudget) -> [String] {
        resourcePolicy(policy, work: work)?.allowedPrincipals(of: account) ?? []
    }

    func resourcePolicy(_ text: String, work: WorkBudget) -> CompiledPolicy? {
        compiledEntry(text, work: work).policy
    }

    private func compiledEntry(_ text: String, work: WorkBudget) -> PolicyCache.Entry {
        let key: PolicyCache.Key = PolicyCache.Key(text: text, attachment: .resource)
        return compiled.entry(key, work: work) { onUnreadablePolicy($0.description) }
    }
}

extension PolicyDecider {
    /// Decides by the role's trust policy whether a service may assume the role for a resource.
    public func assume(
        role text: String,
        of account: AccountID,
        by service: String,
        for sourceARN: String,
        work: WorkBudget
    ) -> AccessVerdict {
        func refusal(_ reason: String) -> AccessVerdict { Self.refusalToAssume(text, by: service, reason) }
        let source: RoleSource = RoleSource(arn: sourceARN, account: account)
        if bindings != nil,
            let denial = guardrailRefusal(toAssume: text, of: account, by: service, for: source, work: work)
        {
            return .denied(denial)
        }
        guard let role = identities.trustingRole(text, in: account, work: work) else {
            let isOwn = ARN(text).map { $0.service == "iam" && AccountID($0.account) == account } ?? false
            guard isOwn else { return refusal("It is not a role of account \(account).") }
            // An account without roles accepts any ARN of IAM.
            let isAccepted = !directory.declaresRoles(account) && store?.acceptsPlaceholder(text, in: account) ?? true
            return isAccepted ? .allowed : refusal("There is no such role.")
        }
        if role.identity.origin == .placeholder { return .allowed }
        return trust(of: role, named: text, in: service, for: source, work: work)
    }

    static func refusalToAssume(_ role: String, by service: String, _ reason: String) -> AccessVerdict {
        .denied("Provided role '\(role)' cannot be assumed by principal '\(service)'. \(reason)")
    }

    func trust(
        of role: IdentityDirectory.Role,
        named text: String,
        in service: String,
        for source: RoleSource,
        work: WorkBudget
    ) -> AccessVerdict {
        func refusal(_ reason: String) -> AccessVerdict { Self.refusalToAssume(text, by: service, reason) }
        let account: AccountID = role.account
        guard let trust = role.trust else { return refusal("It has no trust policy that can be read.") }
        let resource: PolicyResource = PolicyResource(arn: text, account: account, region: nil).tagged(as: role)
        let request: AccessRequest = source.request(toAssume: resource, by: service)
        if let grant = identities.grant(toAssume: request), grant.steps <= work.remaining {
            work.spend(grant.steps)
            repeatedGrants += 1
            return .allowed
        }
        let spentBefore: Int = work.spent
        var question = authorizationRequest(request, by: .service(service))
        let policies = ApplicablePolicies(resource: trust, resourceAccount: account, identity: .none)
        if trust.asksForOwner { addOwnerKeys(of: request, to: &question, for: policies) }
        guard policies.spend(on: question, from: work) else {
            return refusal(WorkBudget.excess("Checking its trust policy") + ".")
        }
        guard PolicyEvaluator.decide(question, under: policies).isAllowed else {
            return refusal("Its trust policy does not let it for \(source.arn).")
        }
        if !policies.usesAnyKey || !policies.readsOutsideState {
            let steps: Int = work.spent - spentBefore
            let grant: RecentGrants.Grant = .init(request, policy: nil, usesContext: policies.usesAnyKey, steps: steps)
            identities.keep(grant, toAssume: request)
        }
        return .allowed
    }

    /// The organization of an account, as the configuration declares it.
    public func organization(of account: AccountID) -> OrganizationPlace? {
        let attributes = directory.attributes(of: account)
        return attributes.organizationID.map { OrganizationPlace(id: $0, paths: attributes.organizationPaths) }
    }

    /// What is wrong with a text as the new policy of a resource; nil when it is valid.
    public func fault(inPolicy text: String, work: WorkBudget) -> String? {
        if let excess = PolicyDocument.excess(compiling: text, work: work) { return excess }
        do throws(PolicyError) {
            _ = try PolicyDocument(parsingQueuePolicy: text)
            return nil
        } catch {
            return error.description
        }
    }

    /// What is doubtful about a policy, one line each.
    public func warnings(aboutPolicy text: String) -> [String] { warnings(aboutPolicy: text, attachment: .resource) }

    package func warnings(aboutPolicy text: String, attachment: PolicyDocument.Attachment) -> [String] {
        advice(onPolicy: text, attachment: attachment).map(\.text)
    }

    /// The same with their lines.
    package func advice(onPolicy text: String, attachment: PolicyDocument.Attachment) -> [Advice] {
        guard text.utf8.count <= Self.maximumAdvisedBytes else {
            let excess: String = "the policy is longer than \(Self.maximumAdvisedBytes) bytes"
            return [Advice(line: 1, "\(excess), and was not checked for likely mistakes")]
        }
        return PolicyTreeAdvice(attachment: attachment, vocabulary: vocabulary).all(on: text)
    }
}

extension AccessRequest.Subject {
    package var name: String {
        switch self {
        case .principal(let arn, _), .role(let arn, _, _), .session(let arn, _), .remote(let arn, _, _, _): arn
        case .service(let name, _, _): name
        }
    }
}

extension AccessExplanation {
    /// Puts an explanation of the policy engine into words.
    public init(_ explanation: PolicyExplanation, of question: AuthorizationRequest) {
        let text = explanation.decision.denialText(for: question)
        let statement = explanation.deciding ?? explanation.nearest?.statement
        self.init(
            verdict: text.map(AccessVerdict.denied) ?? .allowed,
            lines: explanation.lines,
            statement: statement.map { statement in
                let reference = statement.reference
                return ("\(reference.policy)", reference.policyIndex, reference.statementIndex, statement.sid)
            }
        )
    }
}
