import EventModel
import SansIO
import StackCalls

/// What a subscription has in the subscriber's account with either kind of bus: a role, and the parts of a webhook.
protocol SubscriptionResources {
    var name: String { get }
    /// Calls in the region of the subscriber's resources.
    var home: SubscriptionCalls { get }
    /// The name of each resource in the subscriber's account.
    var localName: String { get }
    /// The description of each resource. One with another description is never changed or deleted.
    var mark: JSONValue { get }
}

/// The resources with a subscription's local name, whoever has created them.
struct LocalResources {
    /// Only the subscription to a classic bus has an inbox and a rule.
    let inbox: JSONObject?
    let rule: SubscriptionRule.State?
    let role: JSONObject?
    let connection: JSONObject?
    let destination: JSONObject?
}

extension SubscriptionResources {
    var named: JSONObject { ["Name": .string(localName)] }
    var role: JSONObject { ["RoleName": .string(localName)] }
    var rolePolicy: JSONObject { role.adding(["PolicyName": SubscriptionRole.policyName]) }
    var roleARN: String { home.arn("iam", "role/\(localName)") }

    func isOwn(_ resource: JSONObject?) -> Bool { resource?["Description"] == mark }

    func readLocal(inbox: JSONObject?, rule: SubscriptionRule.State?) throws(CallFailure) -> LocalResources {
        LocalResources(
            inbox: inbox,
            rule: rule,
            role: try home.read(.iam, "GetRole", role)?["Role"]?.object,
            connection: try home.read(.events, "DescribeConnection", named),
            destination: try home.read(.events, "DescribeApiDestination", named)
        )
    }

    func checkOwnership(of local: LocalResources, for receiver: SubscriptionReceiver) throws(AdvisedFailure) {
        try requireOwn(local.inbox, "a bus")
        try requireOwn(local.rule?.fields, "a rule")
        try requireOwn(local.role, "a role")
        guard case .webhook(_, let connection) = receiver else { return }
        try requireOwn(local.destination, "an API destination")
        if connection == nil { try requireOwn(local.connection, "a connection") }
    }

    private func requireOwn(_ resource: JSONObject?, _ noun: String) throws(AdvisedFailure) {
        guard resource != nil, !isOwn(resource) else { return }
        throw AdvisedFailure(
            "Account \(home.account) has \(noun) \(localName) whose description is not \(mark.text).",
            "Choose another name for the subscription. Nothing was changed."
        )
    }

    func deleteReceiverAndRole(_ local: LocalResources) throws(CallFailure) {
        if isOwn(local.destination) { try home.change(.events, "DeleteApiDestination", named) }
        try deleteConnection(local.connection)
        if isOwn(local.role) { try SubscriptionRole(parts: self).delete() }
    }

    /// Deletes the connection that was made for the webhook, unless other API destinations use it.
    func deleteConnection(_ connection: JSONObject?) throws(CallFailure) {
        guard isOwn(connection), let arn: JSONValue = connection?["ConnectionArn"] else { return }
        let users: [JSONValue] = try home.list(
            .events,
            "ListApiDestinations",
            ["ConnectionArn": arn],
            "ApiDestinations"
        )
        guard users.allSatisfy({ $0.object?["Name"] == .string(localName) }) else {
            return home.warn("The connection \(localName) stays, because another API destination uses it.")
        }
        try home.change(.events, "DeleteConnection", named)
    }
}
