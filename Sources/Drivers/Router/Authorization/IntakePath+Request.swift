import Authorization

extension IntakePath {
    /// The IAM action that a sender needs on the destination.
    static let action: String = "events:PutEvents"

    /// The request to the policies for events of the sender.
    package func request(sources: [String], detailTypes: [String], _ resources: ResourceResolver) -> AccessRequest {
        let resource = self.resource ?? resources.bus(destination).resource
        self.resource = resource
        return AccessRequest(
            subject: sender.subject,
            action: Self.action,
            resource: resource,
            origin: sender.origin,
            keys: [
                ("events:eventBusInvocation", [sender.isRule ? "true" : "false"]), ("events:source", sources),
                ("events:detail-type", detailTypes),
            ]
        )
    }
}
