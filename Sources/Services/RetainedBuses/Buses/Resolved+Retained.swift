import Authorization
import EventModel
import RetainedModel

extension Resolved {
    /// The same resource under another type of address.
    package func addressed<Other>(by address: Other) -> Resolved<Other> {
        Resolved<Other>(address: address, resource: resource)
    }

    /// For the owner's root, which a policy must not lock out of replacing it.
    package var withoutPolicy: Resolved {
        var resource: PolicyResource = resource
        resource.policy = nil
        return Resolved(address: address, resource: resource)
    }
}

extension Resolved where Address == ARN {
    /// A bus or a subscriber that has no ID yet. Policies see it as `TYPE/NAME/*`.
    package init(new type: String, named name: String, of account: AccountID, region: String) {
        let arn: ARN = ARN(service: "events", region: region, account: "\(account)", resource: "\(type)/\(name)/*")
        self.init(address: arn, resource: PolicyResource(arn: "\(arn)", account: account, region: region))
    }
}

extension Resolved where Address == SubscriberARN {
    /// A subscriber as the owner of its bus acts on it: policies see the bus, which is nil if the owner does not know the subscriber.
    package init(_ subscriber: SubscriberARN, on bus: Resolved<RetainedBusARN>?, of owner: AccountID, region: String) {
        var resource: PolicyResource = bus?.resource ?? .all(of: owner, in: region)
        resource.aliases.append(subscriber.description)
        self.init(address: subscriber, resource: resource)
    }
}
