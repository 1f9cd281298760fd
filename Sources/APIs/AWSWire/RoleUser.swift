import Authorization
import EventModel
import StorePorts

extension DeclaredAction {
    package static let passRole: DeclaredAction = DeclaredAction(
        "iam:PassRole",
        on: ["role"],
        keys: ["iam:PassedToService", "iam:AssociatedResourceArn", "iam:ResourceTag/"]
    )
}

extension ConditionValues {
    fileprivate static func passing(to service: String, for resource: String) -> ConditionValues {
        [("iam:PassedToService", [service]), ("iam:AssociatedResourceArn", [resource])]
    }
}

/// A service that assumes the roles which callers pass to it (spec: control §8.4).
package struct RoleUser<Address: Sendable> {
    private let principal: String
    private let resolve: (_ role: String, _ region: String?) -> Resolved<ARN>?
    private let names: (Address) -> (resource: String, source: String)
    private let refusal: (_ role: String, _ reason: String?) -> AWSError

    /// Describes a service.
    ///
    /// - Parameters:
    ///   - principal: the service in trust policies.
    ///   - resolve: finds a role by its ARN, for a region.
    ///   - names: the ARN of the resource that gets the role, and the one that trust policies see as `aws:SourceArn`.
    ///   - refusal: the error for a role that the service cannot assume. There is no reason if the text is no ARN.
    package init(
        _ principal: String,
        resolve: @escaping (_ role: String, _ region: String?) -> Resolved<ARN>?,
        names: @escaping (Address) -> (resource: String, source: String),
        refusal: @escaping (_ role: String, _ reason: String?) -> AWSError
    ) {
        (self.principal, self.resolve, self.names, self.refusal) = (principal, resolve, names, refusal)
    }

    package func check<Fields>(_ text: String, _ request: Request<Address, Fields>) throws(AWSError) {
        guard let role = resolve(text, request.resource.region) else { throw refusal(text, nil) }
        let (access, (resource, source)) = (request.access, names(request.address))
        try access.requirePassing(role.resource, to: principal, for: resource)
        let arn = role.address.description
        let verdict = access.policies.decider.assume(
            role: arn,
            of: request.resource.account,
            by: principal,
            for: source,
            work: access.work
        )
        if case .denied(let reason) = verdict { throw refusal(arn, reason) }
    }
}

extension CallAuthorizer {
    /// Requires that the caller may pass a role to a service, for the resource with an ARN.
    package func requirePassing(_ role: PolicyResource, to service: String, for resource: String) throws(AWSError) {
        try require(DeclaredAction.passRole.name, on: role, conditions: .passing(to: service, for: resource))
    }
}

/// For callers who put a stored role to use without passing it. As on AWS, they need no Allow for that, but a Deny holds.
extension CallAuthorizer {
    /// Refuses a caller who is denied to pass a role, or denied what the role would do for it.
    ///
    /// - Parameters:
    ///   - role: the stored role; nil if there is none.
    ///   - service: the service that assumes it.
    ///   - resource: the ARN of the resource that has it.
    ///   - checksPassing: whether a Deny of `iam:PassRole` alone refuses the caller.
    ///   - effects: checks what the role would do. A caller who may pass the role is exempt, because it can already act as the role.
    /// - Throws: if the caller may not pass the role, or what `effects` throws.
    package func requireUse(
        of role: PolicyResource?,
        by service: String,
        for resource: String,
        checksPassing: Bool = true,
        effects: () throws(AWSError) -> Void
    ) throws(AWSError) {
        guard let role else { return try effects() }
        let (action, conditions) = (DeclaredAction.passRole.name, ConditionValues.passing(to: service, for: resource))
        guard refusal(of: action, on: role, conditions: conditions) != nil else { return }
        if checksPassing { try require(action, on: role, conditions: conditions, needsAllow: false) }
        try effects()
    }
}
