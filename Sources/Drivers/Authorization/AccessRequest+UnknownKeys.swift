import AccessPolicy
import EventModel

extension AccessRequest {
    /// The condition keys that only the other cell knows. Keys that the request would also lack within one cell are merely absent.
    ///
    /// The organization of an account that `directory` declares is known.
    func unknownKeys(in directory: IdentityDirectory) -> UnknownConditionKeys {
        switch subject {
        case .remote(let arn, let session, let account, let organization):
            var keys = unknownKeys(of: arn, session: session)
            if source != nil, case .unproven = statedOrganization(in: directory) { keys.insert(.sourceOrganization) }
            return switch organization {
            case .unproven where !directory.declares(account): keys.union([.organizationID, .organizationPaths])
            case .proven(let place) where place.hasUnprovenPaths && !directory.declares(account):
                keys.union(.organizationPaths)
            default: keys
            }
        case .service(_, _, let account):
            if case .unproven = sourceOrganization { return directory.declares(account) ? [] : .sourceOrganization }
            return isInRemoteCell ? .resourceTags : .none
        default: return isInRemoteCell ? .resourceTags : .none
        }
    }

    /// What another cell states about the organization of the source.
    func statedOrganization(in directory: IdentityDirectory) -> RemoteOrganization {
        guard case .remote(_, _, let account, let organization) = subject else { return sourceOrganization }
        return directory.declares(account) ? .unstated : organization
    }

    private func unknownKeys(of arn: String, session: String) -> UnknownConditionKeys {
        // A root has no tags, and AssumeRole carries them.
        var keys: UnknownConditionKeys = PolicyDecider.isRoot(arn) || action.hasPrefix("sts:") ? [] : .principalTags
        if !PolicyDecider.isRoot(arn) { keys.insert(.uniqueID) }
        // Rules and schedules have neither a connection nor a session of STS.
        if source != nil { return keys }
        keys.insert(.sourceAddress)
        if !session.isEmpty, FormerNames.read(session).isEmpty { keys.insert(.session) }
        // Only events and AssumeRole travel without the headers of their call.
        if action == Initiator.action || action.hasPrefix("sts:") { keys.insert(.clientHeaders) }
        return keys
    }
}

extension AuthorizationRequest {
    /// A remark for a request that its unknown keys refuse, or may refuse.
    func unknownKeysRemark(under policies: ApplicablePolicies) -> String? {
        guard !unknownKeys.isEmpty, case .deny(let refusal) = PolicyEvaluator.decide(self, under: policies) else {
            return nil
        }
        var lenient = self
        lenient.unknownKeys = unknownKeys.intersection([.eventKind, .favourableEventKind])
        if PolicyEvaluator.decide(lenient, under: policies).isAllowed {
            return "The policy depends on a condition key that is unknown across cells, such as aws:SourceIp, a tag, "
                + "a unique ID or an unproven organization."
        }
        // An absent key would not help either, but its true value might.
        for statement in policies.statements(behind: refusal) {
            for condition in statement.conditions {
                guard let name = unknownName(condition.key) else { continue }
                return "The policy has a condition on \(name), which is unknown across cells."
            }
        }
        return nil
    }

    /// The name of a key if it is unknown. That of a tag stays secret, and the organization has a remark of its own.
    private func unknownName(_ key: String) -> String? {
        let lowered: [UInt8] = key.utf8.prefix(24).map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
        let isAmong: (UnknownConditionKeys, [String]) -> String? = { kind, names in
            unknownKeys.contains(kind) ? names.first { lowered.starts(with: $0.lowercased().utf8) } : nil
        }
        if let name = isAmong(.sourceAddress, ["aws:SourceIp"]) { return name }
        if let name = isAmong(.clientHeaders, ["aws:UserAgent", "aws:Referer"]) { return name }
        if let name = isAmong(.principalTags, ["aws:PrincipalTag"]) { return name }
        if let name = isAmong(.resourceTags, ["aws:ResourceTag"]) { return name }
        if let name = isAmong(.keyAliases, ["kms:ResourceAliases"]) { return name }
        return isAmong(.session, ["aws:SourceIdentity", "aws:TokenIssueTime", "aws:FederatedProvider"])
    }
}

extension ApplicablePolicies {
    /// The Deny of a refusal, or the Allow statements of the policies that did not allow the request.
    func statements(behind refusal: PolicyDecision.Refusal) -> [PolicyStatement] {
        switch refusal {
        case .explicit(let found):
            let policy: CompiledPolicy? = all(found.policy).dropFirst(found.policyIndex).first
            return Array((policy?.document.statements ?? []).dropFirst(found.statementIndex).prefix(1))
        case .implicit(let kind): return all(kind).flatMap { $0.document.statements.filter { $0.effect == .allow } }
        }
    }

    private func all(_ kind: PolicyKind) -> [CompiledPolicy] {
        switch kind {
        case .resource: return resource.map { [$0] } ?? []
        case .permissionsBoundary: return permissionsBoundary.map { [$0] } ?? []
        case .serviceControl: return serviceControl.map { [$0] } ?? []
        case .session: return (session.map { [$0] } ?? []) + otherSessionPolicies
        case .identity:
            guard case .policies(let list) = identity else { return [] }
            return list
        }
    }
}
