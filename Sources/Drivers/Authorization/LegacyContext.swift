import EventModel

/// A list of raw condition keys, divided into the origin and the keys of the action.
package struct LegacyContext {
    package let origin: RequestOrigin
    package let keys: ConditionValues

    package init(_ context: ConditionValues) {
        var rest = context
        func take(_ name: String) -> String {
            guard let index = rest.firstIndex(where: { $0.key == name }) else { return "" }
            return rest.remove(at: index).values.first ?? ""
        }
        let source = context.first { $0.key == "aws:SourceAccount" }?.values.first.flatMap { AccountID($0) }
        if !context.contains(where: { $0.key == "aws:SecureTransport" }) {
            origin = .simulation
        } else if let source {
            origin = .service(sourceARN: take("aws:SourceArn"), account: source)
            _ = (take("aws:SourceAccount"), take("aws:SecureTransport"), take("aws:RequestedRegion"))
        } else {
            origin = .client(
                RequestOrigin.Connection(
                    address: take("aws:SourceIp"),
                    isSecure: take("aws:SecureTransport") == "true",
                    userAgent: take("aws:UserAgent"),
                    referer: take("aws:Referer"),
                    region: take("aws:RequestedRegion")
                )
            )
        }
        keys = rest
    }
}

extension AccessRequest {
    package var context: ConditionValues { [("", chosenValues)] }

    package init(subject: Subject, action: String, resource: PolicyResource, context: ConditionValues) {
        let parts = LegacyContext(context)
        self.init(subject: subject, action: action, resource: resource, origin: parts.origin, keys: parts.keys)
    }

    package static func checks(subject: Subject, action: String, resource: PolicyResource, context: ConditionValues)
        -> [AccessRequest]
    {
        let parts = LegacyContext(context)
        return checks(subject: subject, action: action, resource: resource, origin: parts.origin, keys: parts.keys)
    }
}

extension PolicyDecider {
    package func decideOwnPolicies(
        of subject: AccessRequest.Subject,
        action: String,
        role: String,
        context: ConditionValues
    ) -> AccessVerdict {
        let parts = LegacyContext(context)
        return decideOwnPolicies(of: subject, TrustRequest(action, on: role, origin: parts.origin, keys: parts.keys))
    }

    package func decideTrust(_ caller: TrustCaller, action: String, role: String, context: ConditionValues)
        -> AccessVerdict
    {
        let parts = LegacyContext(context)
        return decideTrust(caller, TrustRequest(action, on: role, origin: parts.origin, keys: parts.keys))
    }
}
