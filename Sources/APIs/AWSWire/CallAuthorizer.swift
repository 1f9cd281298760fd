import Authorization
import SansIO

/// An action that an operation asks the policies about.
package struct DeclaredAction: Sendable {
    /// Stands for the action of a delivery, which depends on the kind of its target.
    package static let ofTarget: String = "the action of the target"

    /// The IAM action, such as `events:PutRule`.
    package var name: String
    /// The resource types of AWS's authorization reference; none for `*`.
    package var resourceTypes: [String]
    /// The condition keys besides the global ones. One that ends in `/` or `:` is a prefix.
    package var conditionKeys: [String]

    package init(_ name: String, on resourceTypes: [String], keys conditionKeys: [String] = []) {
        (self.name, self.resourceTypes, self.conditionKeys) = (name, resourceTypes, conditionKeys)
    }

    func declares(_ key: String) -> Bool {
        conditionKeys.contains { $0 == key || ($0.last == "/" || $0.last == ":") && key.hasBytePrefix($0) }
    }
}

/// The policies of one operation: who decides, which actions it may ask about, and its error for a refusal.
final class OperationPolicies {
    let decider: any AccessDecider
    let denied: AWSErrorKind
    /// The operation's own action comes first.
    let actions: [DeclaredAction]
    let routing: ForeignRouting = ForeignRouting()

    init(decider: any AccessDecider, denied: AWSErrorKind, actions: [DeclaredAction]) {
        (self.decider, self.denied, self.actions) = (decider, denied, actions)
    }
}

/// Asks the policies for the caller of one call. It does not keep the call's input, so it can outlive the call.
package struct CallAuthorizer {
    let policies: OperationPolicies
    let subject: AccessRequest.Subject
    let origin: RequestOrigin
    /// Set for a caller of another cell.
    private(set) var callerPolicies: CallerPolicies?
    /// The call's budget. Once it has run out, every action is refused.
    package private(set) var work: WorkBudget

    init(_ call: APICall, _ policies: OperationPolicies) {
        (self.policies, subject, origin) = (policies, call.caller.subject, call.origin)
        work = call.work
        callerPolicies = call.crossing?.callerPolicies
    }

    /// Decides about the caller.
    var decider: any AccessDecider {
        guard let callerPolicies else { return policies.decider }
        return callerPolicies
    }

    /// The same without the policies of a caller of another cell, for questions that a step in that cell asks too.
    package var withoutRemotePolicies: CallAuthorizer {
        var result: CallAuthorizer = self
        result.callerPolicies = nil
        return result
    }

    /// Whether another cell has the caller's own policies.
    package var isRemote: Bool { callerPolicies != nil }

    /// The error that makes such a cell answer the questions so far, and repeat the call; nil if it has answered all.
    package var openQuestions: AWSError? { callerPolicies?.isComplete == false ? .unasked : nil }

    /// The same with a budget of its own, for one step of a task that outlives the call.
    package var forBackgroundStep: CallAuthorizer {
        var renewed = self
        renewed.work = work.successor()
        return renewed
    }

    /// Whether the decision about an action may depend on one of these condition keys.
    package func dependsOn(_ keys: [String], for action: String, on resource: PolicyResource) -> Bool {
        let request = AccessRequest(subject: subject, action: action, resource: resource, origin: origin)
        return decider.dependsOn(keys, for: request, work: work)
    }

    /// Why the caller may not do an action; nil if it may.
    ///
    /// - Parameters:
    ///   - action: one of the actions that the operation declares.
    ///   - resource: what it is done to.
    ///   - conditions: the values of the action's condition keys.
    ///   - aliases: other values of these keys, which can only restrict access.
    ///   - needsAllow: if false, only an explicit Deny refuses the action.
    /// - Returns: the text for the client.
    package func refusal(
        of action: String,
        on resource: PolicyResource,
        conditions: ConditionValues = [],
        aliases: ConditionValues = [],
        needsAllow: Bool = true
    ) -> String? {
        assert(
            policies.actions.contains { known in
                [action, DeclaredAction.ofTarget].contains(known.name)
                    && conditions.allSatisfy { known.declares($0.key) }
            },
            "\(policies.actions[0].name) does not declare \(action) with \(conditions.map(\.key))"
        )
        func refusal(of request: inout AccessRequest) -> String? {
            if !needsAllow { request.needsAllow = false }
            if !aliases.isEmpty { request.contextAliases += aliases }
            guard case .denied(let text) = decider.decide(request, work: work) else { return nil }
            return text
        }
        guard AccessRequest.isGrantedOnAll(action, of: subject, on: resource) else {
            var request: AccessRequest = AccessRequest(
                subject: subject,
                action: action,
                resource: resource,
                origin: origin,
                keys: conditions
            )
            return refusal(of: &request)
        }
        var requests = AccessRequest.checks(
            subject: subject,
            action: action,
            resource: resource,
            origin: origin,
            keys: conditions
        )
        for index in requests.indices {
            if let text = refusal(of: &requests[index]) { return text }
        }
        return nil
    }

    /// Throws the service's error for a ``refusal(of:on:conditions:aliases:needsAllow:)``.
    package func require(
        _ action: String,
        on resource: PolicyResource,
        conditions: ConditionValues = [],
        aliases: ConditionValues = [],
        needsAllow: Bool = true
    ) throws(AWSError) {
        let text = refusal(of: action, on: resource, conditions: conditions, aliases: aliases, needsAllow: needsAllow)
        if let text { throw AWSError(policies.denied, text) }
    }
}
