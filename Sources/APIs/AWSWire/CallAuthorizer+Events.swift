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
        return decider.hidesFields(from: request, work: work)
    }
}
