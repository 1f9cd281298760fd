/// The resources of the actions of `events` (spec: control §8.4).
enum KnownActions {
    struct Action: Sendable {
        var name: String
        /// What the resource part of the ARN begins with; empty for actions without a resource.
        var resources: [String]
    }

    static let events: [Action] = {
        let groups: [(names: String, resources: [String])] = [
            ("CreateEventBus", ["event-bus/", "event-busv2/", "event-source/"]),
            ("PutEvents DescribeEventBus UpdateEventBus DeleteEventBus", ["event-bus/", "event-busv2/"]),
            ("PutRawEvents ListSubscribers", ["event-busv2/"]),
            ("PutResourcePolicy GetResourcePolicy DeleteResourcePolicy ListResourcePolicies", ["event-busv2/"]),
            ("CreateSubscriber UpdateSubscriber RevokeResource", ["event-busv2/", "subscriber/"]),
            ("DescribeSubscriber DeleteSubscriber", ["subscriber/"]),
            (
                "PutRule DescribeRule DeleteRule EnableRule DisableRule PutTargets RemoveTargets ListTargetsByRule",
                ["rule/"]
            ),
            ("TagResource UntagResource ListTagsForResource", ["rule/", "event-bus/", "event-busv2/", "subscriber/"]),
            ("CreateArchive", ["event-bus/", "archive/"]),
            ("DescribeArchive UpdateArchive DeleteArchive", ["archive/"]),
            ("StartReplay", ["replay/", "archive/", "event-bus/"]),
            ("DescribeReplay CancelReplay", ["replay/"]),
            (
                "CreateConnection DescribeConnection UpdateConnection DeauthorizeConnection DeleteConnection",
                ["connection/"]
            ),
            ("RetrieveConnectionCredentials", ["connection/"]),
            ("CreateApiDestination UpdateApiDestination", ["api-destination/", "connection/"]),
            ("DescribeApiDestination DeleteApiDestination", ["api-destination/"]),
            ("InvokeApiDestination", ["api-destination/", "mqtt-destination/"]),
            ("CreateEndpoint DescribeEndpoint UpdateEndpoint DeleteEndpoint", ["endpoint/"]),
            ("ActivateEventSource DeactivateEventSource DescribeEventSource", ["event-source/"]),
            ("ListPartnerEventSourceAccounts", ["event-source/"]),
            ("ListApiDestinations ListArchives ListConnections ListEndpoints ListEventBuses ListEventSources", []),
            ("ListPartnerEventSources ListReplays ListRuleNamesByTarget ListRules", []),
            ("PutPermission RemovePermission PutPartnerEvents TestEventPattern", []),
        ]
        return groups.flatMap { group in
            group.names.split(separator: " ").map { Action(name: "events:\($0)", resources: group.resources) }
        }
    }()

    /// The actions that are granted on `*`, but can be denied on a bus.
    static let deniableOnBus: [Action] = ["PutPermission", "RemovePermission", "ListRules", "ListRuleNamesByTarget"]
        .map { Action(name: "events:\($0)", resources: ["event-bus/"]) }
}
