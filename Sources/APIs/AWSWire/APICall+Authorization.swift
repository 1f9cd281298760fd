import Authorization
import EventModel
import SansIO

extension [Tag] {
    /// As the tags that a request attaches: `aws:RequestTag/...` and `aws:TagKeys`.
    package var requestContext: [(key: String, values: [String])] {
        guard !isEmpty else { return [] }
        return map { ("aws:RequestTag/\($0.key)", [$0.value]) } + [("aws:TagKeys", map(\.key))]
    }
}

extension APICall {
    /// The resource of actions that have none.
    package var anyResource: PolicyResource { .all(of: caller.account, in: region) }

    /// The condition keys that every signed call has.
    package var conditionContext: [(key: String, values: [String])] {
        var keys: [(key: String, values: [String])] = [
            ("aws:SecureTransport", [isSecure ? "true" : "false"]),
            ("aws:RequestedRegion", [region]),
        ]
        if !sourceAddress.isEmpty { keys.append(("aws:SourceIp", [sourceAddress])) }
        if !userAgent.isEmpty { keys.append(("aws:UserAgent", [userAgent])) }
        if !referer.isEmpty { keys.append(("aws:Referer", [referer])) }
        if let source = caller.source {
            keys += [("aws:SourceArn", [source]), ("aws:SourceAccount", [caller.account.description])]
        }
        return keys
    }
}
