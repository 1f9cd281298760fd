import Authorization
import EventModel
import Router
import ServiceKit

extension Endpoints {
    /// Resolves a connection or an API destination by name. The ARN of one that does not exist has no id.
    public func resolve(_ key: ResourceKey) -> Resolved<ResourceKey> {
        let uuid = key.kind == .connection ? connection(key)?.uuid : destination(key)?.uuid
        return Resolved(address: key, resource: context.resources.endpoint(key, uuid: uuid))
    }

    /// Resolves the ARN of a connection or an API destination, with or without its id; nil for any other ARN.
    func resource(_ arn: ARN, caller: AccountID) -> PolicyResource? {
        if let (key, uuid) = ResourceKey.parse(arn) { return context.resources.endpoint(key, uuid: uuid) }
        let parts = arn.resource.split(separator: "/").map(String.init)
        guard arn.service == "events", parts.count == 2, let kind = ResourceKey.Kind(endpoint: parts[0]) else {
            return nil
        }
        let owner = AccountID(arn.account) ?? caller
        return resolve(ResourceKey(kind, region: arn.region, account: owner, name: parts[1])).resource
    }
}

extension ResourceResolver {
    /// Resolves the ARN of a connection; nil for any other text.
    public func connection(arn text: String) -> Resolved<ARN>? {
        guard let arn = ARN(text), let (key, uuid) = ResourceKey.parse(arn), key.kind == .connection else { return nil }
        return Resolved(address: arn.canonical, resource: endpoint(key, uuid: uuid))
    }

    /// A Deny holds with and without the id.
    func endpoint(_ key: ResourceKey, uuid: String?) -> PolicyResource {
        let name =
            "arn:\(ARN.partition(of: key.region)):events:\(key.region):\(key.account):\(key.kind.rawValue)/\(key.name)"
        let (arn, alias) = uuid.map { ("\(name)/\($0)", name) } ?? (name, "\(name)/*")
        return PolicyResource(arn: arn, account: key.account, region: key.region, aliases: [alias])
    }
}
