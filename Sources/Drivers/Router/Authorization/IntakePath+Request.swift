import Authorization

extension IntakePath {
    /// The IAM action that a sender needs on the destination.
    static let action: String = "events:PutEvents"

    /// The request to the policies for events of the sender.
    package func request(sources: [String], detailTypes: [String], _ resources: ResourceResolver) -> AccessRequest {
        let resource = self.resource ?? resources.bus(destination).resource
        self.resource = resource
        var context = sender.context()
        context.append(("events:eventBusInvocation", [sender.isRule ? "true" : "false"]))
        context.append(("events:source", sources))
        context.append(("events:detail-type", detailTypes))
        return AccessRequest(
            subject: sender.subject,
            action: Self.action,
            resource: resource,
            context: context
        )
    }
}
