import Authorization
import EventModel
import Router

extension ResourceResolver {
    /// Resolves a resource of an external service, which checks the resource's policy itself; nil without an account.
    func service(_ given: ARN, caller: AccountID) -> Resolved<ARN>? {
        guard let owner = AccountID(given.account) else { return nil }
        let arn = given.canonical
        var resource = PolicyResource(arn: arn.description, account: owner, region: arn.region)
        if owner != caller { resource.policy = DeliveryAuthorizer.openPolicy }
        // A version, an alias or `:*` can follow the name.
        var base = arn
        base.resource = arn.resource.split(separator: ":").prefix(2).joined(separator: ":")
        if base != arn { resource.aliases = [base.description] }
        if base == arn, arn.service == "logs" { resource.aliases = ["\(arn):*"] }
        return Resolved(address: arn, resource: resource)
    }
}
