import AccessPolicy
import EventModel
import SansIO

/// Who wants to assume a role.
package enum TrustCaller {
    /// A principal of this cell.
    case local(AccessRequest.Subject)
    /// A principal whose own cell has checked its policies, with the id of its user or role there.
    case remote(AccessRequest.Subject, id: String?)
    /// The holder of a verified token.
    case federated(providerARN: String)
}

/// An action of STS on a role.
package struct TrustRequest {
    let action: String
    let role: String
    let origin: RequestOrigin
    let keys: ConditionValues
    /// See ``AccessRequest/assumedKeys``.
    package var assumedKeys: ConditionValues = []

    package init(_ action: String, on role: String, origin: RequestOrigin, keys: ConditionValues = []) {
        (self.action, self.role, self.origin, self.keys) = (action, role, origin, keys)
    }

    fileprivate func request(by subject: AccessRequest.Subject, on resource: PolicyResource) -> AccessRequest {
        var request = AccessRequest(subject: subject, action: action, resource: resource, origin: origin, keys: keys)
        request.assumedKeys = assumedKeys
        return request
    }
}

extension PolicyResource {
    /// The resource with the tags of a role, which policies see under two names.
    func tagged(as role: IdentityDirectory.Role) -> PolicyResource {
        var resource = self
        resource.tags = role.attributes.tags.map { Tag(key: $0.key, value: $0.value) }
        resource.attributes = resource.tags.map { ("iam:ResourceTag/\($0.key)", [$0.value]) }
        return resource
    }
}

/// What the APIs need to know about roles.
extension PolicyDecider {
    /// A role of IAM or of the configuration; never a placeholder.
    package func role(_ arn: String) -> RoleFacts? {
        identities.role(arn).map { role in
            RoleFacts(
                arn: role.arn,
                id: role.id,
                name: role.name,
                account: role.account,
                maximumSessionSeconds: role.maximumSessionSeconds,
                tags: role.attributes.tags.map { Tag(key: $0.key, value: $0.value) }
            )
        }
    }

    /// A role by its name, because the ARN of a session has no path.
    package func role(named name: String, of account: AccountID) -> RoleFacts? {
        let found =
            directory.principal(.role, named: name, in: account)
            ?? store?.principal(.role, named: name, in: account)?.declaration
        return found.flatMap { role($0.arn(in: account)) }
    }

    /// Whether the role of a session still exists.
    package func isCurrent(_ session: RoleSession) -> Bool { identities.knows(session.subject) }

    /// The id of a subject's user or role; nil for any other subject.
    package func uniqueID(of subject: AccessRequest.Subject) -> String? {
        if let session = subject.roleSession { return identities.role(session.role)?.id }
        guard case .principal(let arn, _) = subject, let name = PrincipalName(arn),
            let user = identities.identity(subject)
        else { return nil }
        return user.principal.attributes.userID ?? UniqueID.derived(prefix: "AIDA", from: name.arn)
    }

    /// The values of `aws:PrincipalTag`.
    package func tags(of subject: AccessRequest.Subject) -> [Tag] {
        identities.identity(subject)?.principal.attributes.tags.map { Tag(key: $0.key, value: $0.value) } ?? []
    }

    /// What is wrong with a text as a session policy; nil if it is valid.
    package func fault(inSessionPolicy text: String, work: WorkBudget) -> String? {
        if let excess = PolicyDocument.excess(compiling: text, work: work) { return excess }
        do throws(PolicyError) {
            _ = try PolicyDocument(parsing: text, attachment: .identity)
            return nil
        } catch {
            return error.description
        }
    }

    package func hasManagedPolicy(_ arn: String, in account: AccountID) -> Bool {
        store?.managedPolicy(arn, in: account) != nil
    }

    package func identityProvider(issuer: String, of account: AccountID) -> IdentityProvider? {
        store?.identityProvider(issuer: issuer, of: account)
    }

    /// Whether a subject comes from IAM or STS, and is neither declared in the configuration nor a placeholder.
    package func isManagedByTenant(_ subject: AccessRequest.Subject) -> Bool {
        identities.identity(subject)?.origin == .tenant
    }

    /// Decides as if the caller's own policies and boundary allowed everything. Never authorize an action with it.
    package func decideResourcePolicy(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict {
        switch question(request, omitsOwnPolicies: true, work: work) {
        case .refused(let text): return .denied(text)
        case .ask(let question, let policies):
            let text = PolicyEvaluator.decide(question, under: policies).denialText(for: question)
            return text.map(AccessVerdict.denied) ?? .allowed
        }
    }

    /// Decides only by the caller's own policies, for a role of another cell.
    package func decideOwnPolicies(of subject: AccessRequest.Subject, _ asked: TrustRequest, work: WorkBudget)
        -> AccessVerdict
    {
        let role: PolicyResource = resource(asked.role, of: subject.account, for: subject)
        let own: AccessVerdict = decide(asked.request(by: subject, on: role), work: work)
        return own.isAllowed ? verdict(allowing: subject, toAssume: asked.role) : own
    }

    /// Decides an action of STS by the role's trust policy and the caller's policies. A refusal does not reveal whether the role
    /// exists.
    package func decideTrust(_ caller: TrustCaller, _ asked: TrustRequest, work: WorkBudget) -> AccessVerdict {
        let (action, role) = (asked.action, asked.role)
        if let found = finding(for: caller, asked, work) { return .denied(found.text) }
        if case .ask(let question, let policies) = trustQuestion(caller, asked, work),
            PolicyEvaluator.decide(question, under: policies).isAllowed
        {
            guard case .local(let subject) = caller else { return .allowed }
            return verdict(allowing: subject, toAssume: role)
        }
        if work.isExhausted { return .denied(WorkBudget.excess("Checking the policies for \(action)") + ".") }
        switch caller {
        case .federated: return .denied("Not authorized to perform \(action)")
        case .local(let subject), .remote(let subject, _):
            let name = identities.identity(subject)?.principal.arn ?? subject.name
            return .denied("User: \(name) is not authorized to perform: \(action) on resource: \(role)")
        }
    }

    /// Explains the same decision to an operator.
    package func explainTrust(_ caller: TrustCaller, _ asked: TrustRequest, work: WorkBudget) -> AccessExplanation {
        if let found = finding(for: caller, asked, work) { return found.explanation }
        return switch trustQuestion(caller, asked, work) {
        case .refused(let text): AccessExplanation(verdict: .denied(text), lines: ["refused: \(text)"])
        case .ask(let question, let policies):
            AccessExplanation(PolicyEvaluator.explain(question, under: policies), of: question)
        }
    }

    /// A service or a web identity is no principal of an account, so only the guardrails of the role apply to it.
    private func finding(for caller: TrustCaller, _ asked: TrustRequest, _ work: WorkBudget) -> GuardrailFinding? {
        guard bindings != nil, let account = ARN(asked.role).flatMap({ AccountID($0.account) }) else { return nil }
        func request(by subject: AccessRequest.Subject) -> AccessRequest {
            let plain: PolicyResource = resource(asked.role, of: account, for: subject)
            return asked.request(by: subject, on: identities.role(asked.role).map(plain.tagged) ?? plain)
        }
        switch caller {
        case .local(let subject), .remote(let subject, _):
            guard case .service = subject else { return finding(for: request(by: subject), work: work) }
            return finding(for: request(by: subject), only: .resourceControl, work: work)
        case .federated(let provider):
            let holder: AccessRequest = request(by: .principal(arn: provider, account: account))
            return finding(for: holder, only: .resourceControl, as: .federated(provider: provider), work: work)
        }
    }

    /// A role is the same in all partitions. So it is checked in the caller's, however the request spells it.
    private func resource(_ role: String, of account: AccountID, for subject: AccessRequest.Subject) -> PolicyResource {
        let names = [ARN(subject.name)?.partition ?? "aws", "aws"].map { partition in
            var arn = ARN(role)
            arn?.partition = partition
            return arn?.description ?? role
        }
        return PolicyResource(
            arn: role == names[1] ? role : names[0],
            account: account,
            region: nil,
            aliases: names + [role]
        )
    }

    private func trustQuestion(_ caller: TrustCaller, _ trusted: TrustRequest, _ work: WorkBudget) -> Question {
        let arn = trusted.role
        guard let role = identities.role(arn) else { return .refused("There is no role \(arn).") }
        guard let trust = trustPolicy(of: role, for: caller, work: work) else {
            return .refused("The role \(arn) has no trust policy that can be read.")
        }
        // The trust policy must allow every caller, also one of the role's own account.
        var trustAlone = ApplicablePolicies(resource: trust, resourceAccount: role.account, identity: .allowAll)
        trustAlone.demandsResourceGrant = true
        var (question, policies): (AuthorizationRequest, ApplicablePolicies)
        switch caller {
        case .federated(let provider):
            let resource = PolicyResource(arn: arn, account: role.account, region: nil).tagged(as: role)
            let request = trusted.request(by: .principal(arn: provider, account: role.account), on: resource)
            question = authorizationRequest(request, by: .federated(provider: provider))
            addOwnerKeys(of: request, to: &question, for: trustAlone)
            policies = trustAlone
        case .local(let subject), .remote(let subject, _):
            let resource = self.resource(arn, of: role.account, for: subject).tagged(as: role)
            let request: AccessRequest = trusted.request(by: subject, on: resource)
            let own = self.question(request, work: work)
            guard case .ask(let asked, let applicable) = own else { return own }
            (question, policies) = (asked, applicable)
            addOwnerKeys(of: request, to: &question, for: trustAlone)
            policies.resource = trust
        }
        guard trustAlone.spend(on: question, passes: 2, from: work) else {
            return .refused(WorkBudget.excess("Checking the trust policy") + ".")
        }
        return .ask(question, PolicyEvaluator.decide(question, under: trustAlone).isAllowed ? policies : trustAlone)
    }

    private func trustPolicy(of role: IdentityDirectory.Role, for caller: TrustCaller, work: WorkBudget)
        -> CompiledPolicy?
    {
        guard role.identity.origin == .tenant else { return role.trust }
        var remote: (arn: String, id: String)?
        if case .remote(let subject, let id) = caller { remote = (subject.named(in: "aws").name, id ?? "") }
        return store?.trustPolicy(ofRole: role.name, in: role.account, remote: remote).flatMap {
            identities.compile($0, .trust, work: work).policy
        }
    }
}
