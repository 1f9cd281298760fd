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
    /// A remark for a request that is refused only because of its unknown keys.
    func unknownKeysRemark(under policies: ApplicablePolicies) -> String? {
        guard !unknownKeys.isEmpty else { return nil }
        var lenient = self
        lenient.unknownKeys = unknownKeys.intersection(.eventKind)
        guard PolicyEvaluator.decide(lenient, under: policies).isAllowed,
            !PolicyEvaluator.decide(self, under: policies).isAllowed
        else { return nil }
        return "The policy depends on a condition key that is unknown across cells, such as aws:SourceIp, a tag, "
            + "a unique ID or an unproven organization."
    }
}
