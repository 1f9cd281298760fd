import Authorization

extension CallAuthorizer {
    package var initiator: Initiator { Initiator(subject: subject, origin: origin) }

    /// Whether the caller's policies, or that of a bus, hide fields of events from it.
    package func hidesFields(on resource: PolicyResource) -> Bool {
        let request: AccessRequest = AccessRequest(
            subject: subject,
            action: "busbar:TailEvents",
            resource: resource,
            origin: origin
        )
        return policies.decider.hidesFields(from: request, work: work)
    }

    /// The Deny that keeps the caller from having these events put to a bus; nil if there is none.
    package func denial(of events: CausedEvents, on bus: PolicyResource, conditions: ConditionValues = []) -> String? {
        initiator.denial(of: events, on: bus, conditions: conditions, by: policies.decider, work: work)
    }

    /// Throws the service's error for a ``denial(of:on:conditions:)``.
    package func requireCausing(_ events: CausedEvents, on bus: PolicyResource) throws(AWSError) {
        if let text = denial(of: events, on: bus) { throw AWSError(policies.denied, text) }
    }
}
