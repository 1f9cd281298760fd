import Authorization
import Router

extension ResourceResolver {
    /// Resolves a function. All qualifiers lead to the same workers, so a Deny on the function holds for each of them.
    public func function(_ reference: FunctionReference) -> Resolved<FunctionReference> {
        let function = reference.function
        var resource = PolicyResource(arn: reference.arn, account: function.account, region: function.region)
        if let found = catalog.functions[function] {
            resource.policy = found.policy(reference.qualifier)
            resource.tags = found.deployment?.tags ?? []
        }
        if reference.qualifier != nil { resource.aliases = [function.arn] }
        return Resolved(address: reference, resource: resource)
    }

    /// All qualifiers of a function lead to the same workers. Once any of them has a policy, the policy of the unqualified
    /// function decides for those that have none.
    func defaultAccess(to address: FunctionAddress) -> DefaultAccess {
        guard catalog.functions[address]?.policies.isEmpty == false else { return .ownAccount }
        return .inherited(from: function(FunctionReference(address)).resource)
    }
}
