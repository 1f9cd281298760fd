import AWSWire
import Authorization

/// An operation with its IAM action and its audit rule. Its body runs only if the policies allow the action.
package struct AuthorizedOperation {
    fileprivate let audit: AuditRule
    fileprivate let bind: (any AccessDecider) -> ServiceOperation

    /// Declares an operation.
    ///
    /// - Parameters:
    ///   - action: the IAM action, such as `kms:Decrypt`.
    ///   - audit: what the audit log records.
    ///   - input: see ``ServiceOperation/input``.
    ///   - output: see ``ServiceOperation/output``.
    ///   - rest: see ``ServiceOperation/rest``.
    ///   - conditions: the condition keys that the request adds, such as those of its tags.
    ///   - resource: resolves the resource that the request names.
    ///   - run: acts on the resolved address, and either throws or responds once.
    package init<Address>(
        action: String,
        audit: AuditRule,
        input: [WireMember] = [],
        output: [WireMember] = [],
        rest: RESTBinding? = nil,
        conditions: @escaping (APICall) throws(AWSError) -> ConditionValues = { _ in [] },
        resource: @escaping (APICall) throws(AWSError) -> Resolved<Address>,
        run: @escaping (Address, APICall, @escaping (APIResult) -> Void) throws(AWSError) -> Void
    ) {
        self.audit = audit
        bind = { decider in
            var operation = ServiceOperation(
                rest: rest,
                throwing: { call, respond throws(AWSError) in
                    let resolved = try resource(call)
                    let context = try conditions(call) + call.conditionContext
                    let requests = AccessRequest.checks(
                        subject: call.caller.subject,
                        action: action,
                        resource: resolved.resource,
                        context: context
                    )
                    for request in requests {
                        if case .denied(let text) = decider.decide(request) { throw AWSError(.accessDenied, text) }
                    }
                    try run(resolved.address, call, respond)
                }
            )
            operation.input = input
            operation.output = output
            return operation
        }
    }
}

extension ServiceModel {
    /// This model with operations that `decider` guards.
    package func serving(_ operations: [String: AuthorizedOperation], decider: any AccessDecider) -> ServiceModel {
        serving(operations.mapValues { $0.bind(decider) }, audit: operations.mapValues(\.audit))
    }
}
