import Authorization

extension ServiceModel {
    package mutating func addLegacyForeignAccess(
        _ decider: any AccessDecider,
        _ denied: AWSErrorKind,
        _ access: @escaping (String, APICall) -> ForeignAccess?
    ) {
        for name in operations.keys {
            operations[name]?.foreignAccess = { call in
                guard let found = access(name, call) else { return nil }
                return ForeignAccess(action: found.action, resource: found.resource, wait: found.wait) { resource in
                    let request = AccessRequest(
                        subject: call.caller.subject,
                        action: found.action,
                        resource: resource,
                        context: call.conditionContext
                    )
                    if case .denied(let text) = decider.decide(request) { return AWSError(denied, text) }
                    return nil
                }
            }
        }
    }
}

extension ForeignAccess {
    package init(action: String, resource: PolicyResource, wait: Duration) {
        self.init(action: action, resource: resource, wait: wait) { _ in nil }
    }
}
