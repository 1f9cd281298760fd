import Authorization

extension CallAuthorizer {
    package var initiator: Initiator { Initiator(subject: subject, origin: origin) }

    /// Throws if a Deny of an action covers the events of any source or detail type.
    package func requireNoDenial(of action: String, forAnyEventOf bus: PolicyResource, conditions: ConditionValues)
        throws(AWSError)
    {
        var request: AccessRequest =
            AccessRequest(subject: subject, action: action, resource: bus, origin: origin, keys: conditions)
        request.needsAllow = false
        request.isForAnyEvent = true
        if case .denied(let text) = decider.decide(request, work: work) { throw AWSError(policies.denied, text) }
    }

    /// Whether the caller's policies, or that of a bus, hide fields of events from it.
    package func hidesFields(on resource: PolicyResource) -> Bool {
        let request: AccessRequest = AccessRequest(
            subject: subject,
            action: "busbar:TailEvents",
            resource: resource,
            origin: origin
        )
        return decider.hidesFields(from: request, work: work)
    }
}
