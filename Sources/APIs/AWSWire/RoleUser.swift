import Authorization
import EventModel

/// A service that assumes the roles which callers pass to it (spec: control §8.4).
package struct RoleUser<Address: Sendable> {
    static var action: DeclaredAction {
        DeclaredAction(
            "iam:PassRole",
            on: ["role"],
            keys: ["iam:PassedToService", "iam:AssociatedResourceArn", "iam:ResourceTag/"]
        )
    }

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

    func check<Fields>(_ text: String, _ request: Request<Address, Fields>) throws(AWSError) {
        guard let role = resolve(text, request.resource.region) else { throw refusal(text, nil) }
        let (access, (resource, source)) = (request.access, names(request.address))
        let conditions = [("iam:PassedToService", [principal]), ("iam:AssociatedResourceArn", [resource])]
        try access.require(Self.action.name, on: role.resource, conditions: conditions)
        let arn = role.address.description
        let verdict = access.policies.decider.assume(
            role: arn,
            of: request.resource.account,
            by: principal,
            for: source
        )
        if case .denied(let reason) = verdict { throw refusal(arn, reason) }
    }
}
