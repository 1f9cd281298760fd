import EventModel
import SansIO
import StackCalls

/// Keeps what a user has done to the role of a subscription.
extension SubscriptionResources {
    /// Removes the statements that an earlier `create` has made for other receivers. `held` are all that the role has.
    func prune(_ held: [JSONValue], keeping grants: [JSONValue]) throws(CallFailure) {
        let made: [[String]] = [
            ["events:PutEvents"], ["sqs:SendMessage"], ["kms:GenerateDataKey", "kms:Decrypt"],
            ["lambda:InvokeFunction"],
            ["events:InvokeApiDestination"],
        ]
        let kept: [JSONValue] = held.filter { statement in
            guard let resource = statement.object?["Resource"]?.string, !resource.contains("*") else { return true }
            return grants.contains(where: statement.isEquivalent)
                || !made.contains { statement.isEquivalent(to: EditedPolicy.statement(allowing: $0, on: resource)) }
        }
        if kept.count < held.count { try SubscriptionRole(parts: self).putPolicy(kept) }
    }

    /// The command changes only its own role, so it cannot give another one a new permission.
    func warn(ifOtherRole arn: String?, needs resource: String) {
        guard let arn, arn != roleARN else { return }
        home.warn("The subscription keeps its role \(arn). Make sure that this role may send to \(resource).")
    }
}
