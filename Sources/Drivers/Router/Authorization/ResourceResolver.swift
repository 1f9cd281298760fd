import Authorization
import EventModel
import KeyManagement
import Queues
import RuleCatalog
import Scheduler
import ServiceKit

/// Resolves addresses into resources, for API calls, deliveries and explanations alike.
///
/// A resource that does not exist resolves too, without tags and policy, so that a denied caller does not learn what exists.
/// A result is valid for one turn of the shard.
public struct ResourceResolver {
    let context: RouterContext

    /// The catalog, for services that resolve their own resources in an extension.
    package var catalog: CatalogState { context.catalog.state }

    /// Resolves a bus.
    public func bus(_ address: BusAddress) -> Resolved<BusAddress> {
        var resource = PolicyResource(arn: address.arn, account: address.account, region: address.region)
        if let bus = context.catalog.state.bus(address) { (resource.tags, resource.policy) = (bus.tags, bus.policy) }
        return Resolved(address: address, resource: resource)
    }

    /// Resolves the partner event source with the name of a bus. Only the policies of the bus's account apply.
    package func eventSource(of bus: BusAddress) -> Resolved<BusAddress> {
        Resolved(
            address: bus,
            resource: PolicyResource(arn: bus.eventSourceARN, account: bus.account, region: bus.region)
        )
    }

    /// Resolves a rule, to which the policy of its bus applies. `caller` counts as the creator of a rule that does not exist.
    public func rule(
        _ name: String,
        on bus: BusAddress,
        caller: AccountID
    ) -> Resolved<(name: String, bus: BusAddress)> {
        let state: CatalogState = catalog
        let rule: Rule? = state.rule(name, on: bus)
        var resource = PolicyResource(arn: bus.ruleARN(name), account: bus.account, region: bus.region)
        resource.tags = rule?.tags ?? []
        resource.policy = state.bus(bus)?.policy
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
        resource.tags = context.decider.store?.tags(ofEntity: role) ?? []
        resource.attributes = resource.tags.map { ("iam:ResourceTag/\($0.key)", [$0.value]) }
        return Resolved(address: role, resource: resource)
    }

    /// Resolves a queue of this cell; nil if it does not exist.
    package func queue(_ text: String) -> Resolved<QueueKey>? {
        ARN(text).flatMap { QueueKey($0) }.flatMap(context.queues.queue).map { Resolved($0) }
    }

    func isPullQueue(_ key: QueueKey) -> Bool { context.queues.queue(key)?.attributes.isPull == true }
}

/// ARNs of any kind, for explanations and for the values of condition keys.
extension ResourceResolver {
    /// Resolves `*` or any ARN. `region` is that of the request, if it is known.
    package func resource(named text: String, caller: AccountID, region: String?) -> PolicyResource {
        guard let arn = ARN(text)?.canonical else { return PolicyResource(arn: text, account: caller, region: region) }
        if arn.service == "iam", let role = role(text, in: region) { return role.resource }
        if let queue = queue(arn.description) { return queue.resource }
        if arn.service == "kms", let key = ResourceKey(keyIdentifier: text, account: caller, region: arn.region) {
            return context.keys.resource(key)
        }
        if let found = context.resolveServiceResource(arn, caller) { return found }
        if let address = TaggedResource(arn: arn.description) { return tagged(address, caller: caller).resource }
        let owner = AccountID(arn.account) ?? caller
        let parts = arn.resource.split(separator: "/").map(String.init)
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
    package var resources: ResourceResolver { ResourceResolver(context: self) }
}
