import Authorization
import EventModel
import Queues
import Scheduler
import ServiceKit

/// Resolves addresses into resources, for API calls, deliveries and explanations alike.
///
/// A resource that does not exist resolves too, without tags and policy, so that a denied caller does not learn what exists.
/// A result is valid for one turn of the shard.
public struct ResourceResolver {
    let context: RouterContext

    /// Resolves a bus.
    public func bus(_ address: BusAddress) -> Resolved<BusAddress> {
        var resource = PolicyResource(arn: address.arn, account: address.account, region: address.region)
        if let bus = context.catalog.state.bus(address) { (resource.tags, resource.policy) = (bus.tags, bus.policy) }
        return Resolved(address: address, resource: resource)
    }

    /// Resolves a rule, to which the policy of its bus applies. `caller` counts as the creator of a rule that does not exist.
    public func rule(
        _ name: String,
        on bus: BusAddress,
        caller: AccountID
    ) -> Resolved<(name: String, bus: BusAddress)> {
        let rule = try? context.catalog.state.existingRule(name, on: bus)
        var resource = PolicyResource(arn: bus.ruleARN(name), account: bus.account, region: bus.region)
        resource.tags = rule?.tags ?? []
        resource.policy = context.catalog.state.bus(bus)?.policy
        resource.attributes = [("events:creatorAccount", [(rule?.createdBy ?? caller).description])]
        if let service = rule?.managedBy { resource.attributes.append(("events:ManagedBy", [service])) }
        return Resolved(address: (name, bus), resource: resource)
    }

    /// Resolves a bus or a rule.
    public func tagged(_ address: TaggedResource, caller: AccountID) -> Resolved<TaggedResource> {
        switch address {
        case .bus(let place): Resolved(address: address, resource: bus(place).resource)
        case .rule(let name, let place):
            Resolved(address: address, resource: rule(name, on: place, caller: caller).resource)
        }
    }

    /// Resolves an archive.
    public func archive(_ address: ArchiveAddress) -> Resolved<ArchiveAddress> {
        let resource = PolicyResource(arn: address.arn, account: address.account, region: address.region)
        return Resolved(address: address, resource: resource)
    }

    /// Resolves a replay.
    public func replay(_ address: ReplayAddress) -> Resolved<ReplayAddress> {
        let resource = PolicyResource(arn: address.arn, account: address.account, region: address.region)
        return Resolved(address: address, resource: resource)
    }

    /// Resolves a connection or an API destination by name. The ARN of one that does not exist has no id.
    public func endpoint(_ key: ResourceKey) -> Resolved<ResourceKey> {
        let endpoints = context.endpoints
        let uuid = key.kind == .connection ? endpoints.connection(key)?.uuid : endpoints.destination(key)?.uuid
        return Resolved(address: key, resource: endpoint(key, uuid: uuid))
    }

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

    /// Resolves a function. All qualifiers lead to the same workers, so a Deny on the function holds for each of them.
    public func function(_ reference: FunctionReference) -> Resolved<FunctionReference> {
        let function = reference.function
        var resource = PolicyResource(arn: reference.arn, account: function.account, region: function.region)
        resource.policy = context.catalog.state.functions[function]?.policy(reference.qualifier)
        if reference.qualifier != nil { resource.aliases = [function.arn] }
        return Resolved(address: reference, resource: resource)
    }

    /// Resolves a schedule.
    public func schedule(_ address: ScheduleAddress) -> Resolved<ScheduleAddress> {
        var resource = PolicyResource(arn: address.arn, account: address.account, region: address.region)
        resource.inheritedTags = groupTags(address)
        return Resolved(address: address, resource: resource)
    }

    /// Resolves the group of a schedule's address.
    public func scheduleGroup(_ address: ScheduleAddress) -> Resolved<ScheduleAddress> {
        var resource = PolicyResource(arn: address.groupARN, account: address.account, region: address.region)
        resource.tags = groupTags(address)
        return Resolved(address: address, resource: resource)
    }

    private func groupTags(_ address: ScheduleAddress) -> [Tag] {
        context.schedules.group(address.group, region: address.region, account: address.account)?.tags ?? []
    }

    /// Resolves a role that is used in a region; nil for a text that is no ARN with an account.
    ///
    /// A role is the same in all partitions, and the caller chooses the region. So a Deny holds in whichever partition it
    /// names the role.
    public func role(_ text: String, in region: String?) -> Resolved<ARN>? {
        guard let given = ARN.ofResource(text), let account = AccountID(given.account) else { return nil }
        let partition = region.map(ARN.partition) ?? given.partition
        let role = given.canonicalRole(in: partition)
        var resource = PolicyResource(arn: role.description, account: account, region: region)
        resource.aliases = context.partitions.union(["aws", partition, given.partition]).sorted().map {
            "arn:\($0):\(role.service)::\(account):\(role.resource)"
        }
        return Resolved(address: role, resource: resource)
    }

    /// Resolves a queue of this cell; nil if it does not exist.
    func queue(_ text: String) -> Resolved<QueueKey>? {
        ARN(text).flatMap { QueueKey($0) }.flatMap(context.queues.queue).map { Resolved($0) }
    }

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

/// ARNs of any kind, for explanations and for the values of condition keys.
extension ResourceResolver {
    /// Resolves `*` or any ARN. `region` is that of the request, if it is known.
    func resource(named text: String, caller: AccountID, region: String?) -> PolicyResource {
        guard let arn = ARN(text)?.canonical else { return PolicyResource(arn: text, account: caller, region: region) }
        if arn.service == "iam", let role = role(text, in: region) { return role.resource }
        if let queue = queue(arn.description) { return queue.resource }
        if context.services.endpoint(for: arn) != nil, let found = service(arn, caller: caller) {
            return found.resource
        }
        if let address = TaggedResource(arn: arn.description) { return tagged(address, caller: caller).resource }
        if let reference = FunctionReference(arn) { return function(reference).resource }
        if let (key, uuid) = ResourceKey.parse(arn) { return endpoint(key, uuid: uuid) }
        let owner = AccountID(arn.account) ?? caller
        let parts = arn.resource.split(separator: "/").map(String.init)
        if arn.service == "events", parts.count == 2, let kind = ResourceKey.Kind(endpoint: parts[0]) {
            return endpoint(ResourceKey(kind, region: arn.region, account: owner, name: parts[1])).resource
        }
        if arn.service == "scheduler", parts.count > 1 {
            let name = parts.count == 3 ? parts[2] : ""
            let address = ScheduleAddress(region: arn.region, account: owner, group: parts[1], name: name)
            if address.arn == arn.description { return schedule(address).resource }
            if address.groupARN == arn.description { return scheduleGroup(address).resource }
        }
        return PolicyResource(arn: arn.description, account: owner, region: arn.region.isEmpty ? region : arn.region)
    }

    /// The values of `events:TargetArn` for targets: their canonical ARNs, and the same list with their other names.
    public func targetNames(_ texts: [String], caller: AccountID) -> (arns: [String], aliases: [String]) {
        let targets = texts.map { resource(named: $0, caller: caller, region: nil) }
        return (targets.map(\.arn), targets.flatMap { $0.aliases.isEmpty ? [$0.arn] : $0.aliases })
    }
}

extension RouterContext {
    var resources: ResourceResolver { ResourceResolver(context: self) }
}

extension EventRouter {
    /// Resolves addresses into the resources that policies are checked against.
    public var resources: ResourceResolver { context.resources }
}
