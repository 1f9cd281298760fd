import AccessPolicy
import Authorization
import EventPattern

extension SubscriberRule {
    /// The classic actions that create a subscription.
    package static let creating: [String] = ["events:PutRule", "events:PutTargets"]

    /// The same with the keys that PutRule has for the pattern of a valid filter.
    package func filtered(by filter: FeedFilter) throws(FeedRefusal) -> SubscriberRule {
        guard !filter.isEmpty else { return knowing(.pattern, []) }
        let pattern: Pattern = try filter.pattern()
        let keys: ConditionValues = ConditionKey.patternPaths.map { path in
            let ofData: [String] = pattern.literalStrings(at: "Data.\(path)")
            guard ofData.isEmpty, let field = Self.systemField(for: path) else { return ("events:\(path)", ofData) }
            return ("events:\(path)", pattern.literalStrings(at: "SystemMetadata.\(field)"))
        }
        return knowing(.pattern, keys)
    }

    private static func systemField(for path: String) -> String? {
        switch path {
        case "source": "aws:Source"
        case "detail-type": "aws:DetailType"
        default: nil
        }
    }
}

extension PolicyResource {
    /// The same for a request that defines a subscriber.
    package func defining(_ rule: SubscriberRule?) -> PolicyResource {
        var resource: PolicyResource = self
        resource.rule = rule
        return resource
    }
}
