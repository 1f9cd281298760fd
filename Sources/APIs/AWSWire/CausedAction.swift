import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import StorePorts

/// What a stored role, a placeholder or a service will do because of a call (decision 70).
package struct CausedAction {
    /// The condition keys that an operation declares for an action with a source.
    package static let sourceKeys: [String] = ["aws:SourceArn", "aws:SourceAccount"]

    /// What an operation declares for the actions of its targets.
    package static let ofTargets: DeclaredAction = DeclaredAction(DeclaredAction.ofTarget, on: [], keys: sourceKeys)

    /// The use of the KMS key of a resource, if it has one.
    package struct KeyUse {
        fileprivate let key: String?
        fileprivate let scope: KeyScope
        fileprivate let access: KeyAccess
        fileprivate let keys: KeyCatalog

        package init(to access: KeyAccess, _ resource: KeyedResource, for scope: KeyScope, in keys: KeyCatalog) {
            self.init(to: access, key: keys.key(of: resource), for: scope, in: keys)
        }

        /// For a resource that stores the ARN of its key itself.
        package init(to access: KeyAccess, key: String?, for scope: KeyScope, in keys: KeyCatalog) {
            self.key = key
            self.scope = scope
            self.access = access
            self.keys = keys
        }
    }

    fileprivate let action: String
    fileprivate let resource: PolicyResource
    fileprivate let conditions: ConditionValues
    fileprivate var keyUse: KeyUse?
    /// For `events:PutEvents`, what is known of the events. With none, only the bus is checked.
    package var events: [CausedEvents] = []

    /// `source` is the `aws:SourceArn` with which the action will run; nil if it has none.
    package init(_ action: String, on resource: PolicyResource, for source: String?) {
        self.action = action
        self.resource = resource
        conditions = source.map { [("aws:SourceArn", [$0]), ("aws:SourceAccount", [ARN($0)?.account ?? ""])] } ?? []
    }

    /// The action together with the use of a KMS key, if its resource is a queue that has one.
    package func usingKey(to access: KeyAccess, in keys: KeyCatalog?) -> CausedAction {
        guard let keys, let queue = ARN(resource.arn).flatMap({ QueueKey($0) }) else { return self }
        var result: CausedAction = self
        result.keyUse = KeyUse(to: access, KeyedResource(queue), for: .queue(queue.description), in: keys)
        return result
    }
}

extension CallAuthorizer {
    /// The Deny that keeps the caller from having something done for it; nil if there is none. It needs no Allow.
    package func denial(of caused: CausedAction) -> String? {
        let resource: PolicyResource = caused.resource
        let conditions: ConditionValues = caused.conditions
        assert(caused.events.isEmpty || caused.action == Initiator.action, "only a bus takes events")
        for events in caused.events {
            let text: String? = initiator.denial(
                of: events,
                on: resource,
                conditions: conditions,
                by: decider,
                work: work
            )
            if let text { return text }
        }
        guard caused.events.isEmpty else { return nil }
        if let text = refusal(of: caused.action, on: resource, conditions: conditions, needsAllow: false) {
            return text
        }
        return caused.keyUse.flatMap { denial(ofKeyUse: $0) }
    }

    /// Why the caller could not do an action itself; nil if it could. For effects that no policy of a role or a resource limits.
    package func refusal(toDo caused: CausedAction) -> String? {
        if let text = denial(of: caused) { return text }
        // The policy of another account's resource decides about each delivery.
        let isOwn: Bool = caused.resource.account == subject.account
        let resource: PolicyResource =
            isOwn ? caused.resource : caused.resource.forIdentityPolicies(of: subject.account)
        guard !caused.events.isEmpty else {
            return refusal(of: caused.action, on: resource, conditions: caused.conditions)
        }
        return caused.events.lazy.compactMap {
            initiator.denial(
                of: $0,
                on: resource,
                conditions: caused.conditions,
                needsAllow: true,
                by: decider,
                work: work
            )
        }.first
    }

    /// Checks what a stored role will do. A placeholder has no policy that would limit it, so the caller must itself be allowed
    /// whatever it gives a placeholder to do.
    package func requireCausing(_ caused: CausedAction, isNewForPlaceholder: Bool) throws(AWSError) {
        guard isNewForPlaceholder else { return try requireCausing(caused) }
        guard let text = refusal(toDo: caused) else { return }
        let cause: String =
            "The role is a placeholder, so the caller needs this permission itself. Or create the role and give it a policy."
        throw AWSError(policies.denied, "\(text). \(cause)")
    }

    private func denial(ofKeyUse use: CausedAction.KeyUse) -> String? {
        guard let key: String = use.key else { return nil }
        var user: KeyUser = KeyUser(subject, from: origin, work: work)
        user.callerPolicies = callerPolicies
        return use.keys.denial(of: use.access, to: key, for: use.scope, by: user)
    }

    /// Throws the service's error if a Deny keeps the caller from having a key used for it.
    package func requireCausing(keyUse use: CausedAction.KeyUse) throws(AWSError) {
        if let text = denial(ofKeyUse: use) { throw AWSError(policies.denied, text) }
    }

    /// Throws the service's error for a ``denial(of:)``.
    package func requireCausing(_ caused: CausedAction) throws(AWSError) {
        if let text = denial(of: caused) { throw AWSError(policies.denied, text) }
    }
}
