import AccessPolicy

extension AccessRequest {
    /// The condition keys that only the other cell knows. Keys that the request would also lack within one cell are merely absent.
    var unknownKeys: UnknownConditionKeys {
        guard case .remote(let arn, let session, _, _) = subject else { return isInRemoteCell ? .resourceTags : [] }
        // A root has no tags, and AssumeRole carries them.
        var keys: UnknownConditionKeys = PolicyDecider.isRoot(arn) || action.hasPrefix("sts:") ? [] : .principalTags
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
        return "The policy depends on a condition key that is unknown across cells, such as aws:SourceIp or a tag."
    }
}
