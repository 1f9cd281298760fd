import AccessPolicy
import EventModel

extension AccessRequest {
    /// The condition keys that only the other cell knows. Keys that the request would also lack within one cell are merely absent.
    ///
    /// The organization of an account that `directory` declares is known.
    func unknownKeys(in directory: IdentityDirectory) -> UnknownConditionKeys {
        switch subject {
        case .remote(let arn, let session, let account, let organization):
            let keys = unknownKeys(of: arn, session: session)
            return switch organization {
            case .unproven where !directory.declares(account): keys.union([.organizationID, .organizationPaths])
            case .proven(let place) where place.hasUnprovenPaths && !directory.declares(account):
                keys.union(.organizationPaths)
            default: keys
            }
        case .service(_, _, let account)
        where context.contains(where: { $0.values.isEmpty && $0.key == "aws:SourceOrgID" }):
            return directory.declares(account) ? [] : .sourceOrganization
        default: return isInRemoteCell ? .resourceTags : []
        }
    }

    private func unknownKeys(of arn: String, session: String) -> UnknownConditionKeys {
        // A root has no tags, and AssumeRole carries them.
        var keys: UnknownConditionKeys = PolicyDecider.isRoot(arn) || action.hasPrefix("sts:") ? [] : .principalTags
        if !PolicyDecider.isRoot(arn) { keys.insert(.uniqueID) }
        // Rules and schedules have neither a connection nor a session of STS.
        if context.contains(where: { $0.key == "aws:SourceArn" }) { return keys }
        keys.insert(.sourceAddress)
        if !session.isEmpty { keys.insert(.session) }
        if !action.hasPrefix("sqs:"), !action.hasPrefix("lambda:") { keys.insert(.clientHeaders) }
        return keys
    }
}

extension AuthorizationRequest {
    /// A remark for a request that is refused only because of its unknown keys.
    func unknownKeysRemark(under policies: ApplicablePolicies) -> String? {
        guard !unknownKeys.isEmpty else { return nil }
        var lenient = self
        lenient.unknownKeys = []
        guard PolicyEvaluator.decide(lenient, under: policies).isAllowed,
            !PolicyEvaluator.decide(self, under: policies).isAllowed
        else { return nil }
        return "The policy depends on a condition key that is unknown across cells, such as aws:SourceIp, a tag, "
            + "a unique ID or an unproven organization."
    }
}
