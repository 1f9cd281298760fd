import Authorization
import EventModel
import ServiceKit

extension KeyCatalog {
    package static let lockoutKey: String = "kms:BypassPolicyLockoutSafetyCheck"

    /// The key that a name stands for, whether or not it exists.
    package func resolve(_ name: ResourceKey) -> Resolved<ResourceKey> {
        let address = target(of: name) ?? name
        var key = resource(address)
        if name.isAlias { key.attributes.append(("kms:RequestAlias", ["alias/\(name.name)"])) }
        key.isUnresolvedAlias = address.isAlias
        return Resolved(address: address, resource: key)
    }

    /// An alias itself, not its key.
    package func resolve(alias: ResourceKey) -> Resolved<ResourceKey> {
        Resolved(address: alias, resource: resource(alias))
    }

    /// A key that has no ARN yet: the resource `*` with its attributes, which the check of its tags then sees too.
    package static func newKey(of account: AccountID, in region: String, mayLockOut: Bool) -> Resolved<Bool> {
        var resource = PolicyResource.all(of: account, in: region)
        resource.attributes = [(lockoutKey, ["\(mayLockOut)"])] + ManagedKey.conditionKeys
        return Resolved(address: mayLockOut, resource: resource)
    }
}
