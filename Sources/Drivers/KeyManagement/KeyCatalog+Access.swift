import Authorization
import Encryption
import EventModel
import Queues
import SansIO
import ServiceKit
import StorePorts

/// Whether resources can use their keys.
extension KeyCatalog {
    /// The ARN of the key to which a resource is bound, also after the key was deleted.
    package func key(of resource: KeyedResource) -> String? { ring.customerKey(of: resource) }

    /// Why nobody can use a key; nil if it is enabled.
    package func fault(of arn: String) -> KeyFault? {
        guard let key = self[arn: arn] else { return KeyFault(arn, .deleted) }
        return key.state.fault.map { KeyFault(arn, $0) }
    }

    /// Why a principal cannot use a key for a resource; nil if it can.
    package func fault(of arn: String, _ access: KeyAccess, for scope: KeyScope, by user: KeyUser) -> KeyFault? {
        guard let address = addresses[arn], let key = keys[address], key.state == .enabled else {
            return fault(of: arn)
        }
        var asked: KeyUser = user
        // Like a queue without a policy, a key without one serves the rules of its own account, unless a guardrail denies that.
        if case .service(_, _, address.account) = user.subject, key.policy == nil, !isStrict {
            guard decider.isGuarded(address.account) else { return nil }
            asked.needsAllow = false
        }
        return fault(on: resource(address), access, for: scope, region: address.region, by: asked)
    }

    package func aliasNames(ofARN arn: String) -> [String] { addresses[arn].map(aliasNames(of:)) ?? [] }

    /// The key of a resource in another cell, as policies see it.
    package func foreignKey(_ arn: String, aliases: [String], of owner: PolicyResource) -> PolicyResource {
        var key = PolicyResource(arn: arn, account: owner.account, region: ARN(arn)?.region ?? "")
        key.attributes = ManagedKey.conditionKeys
        key.attributes.append(("kms:ResourceAliases", aliases.map { "alias/\($0)" }))
        return key
    }

    /// Why policies refuse the use of a key, whatever its state.
    package func fault(
        on resource: PolicyResource,
        _ access: KeyAccess,
        for scope: KeyScope,
        region: String,
        by user: KeyUser
    ) -> KeyFault? {
        let names = scope.names
        var conditions: ConditionValues = []
        switch user.subject {
        case .service where !user.isViaService: break
        default: conditions.append(("kms:ViaService", ["\(names.service).\(region).amazonaws.com"]))
        }
        let context = EncryptionContext([(names.key, names.arn)]).conditionKeys
        let work: WorkBudget = user.work ?? self.work(resource.account)
        for action in access.actions {
            let all = action == "kms:DescribeKey" ? conditions : conditions + context
            var request = AccessRequest(
                subject: user.subject,
                action: action,
                resource: resource,
                origin: user.origin,
                keys: all
            )
            request.needsAllow = user.needsAllow
            request.sourceOrganization = user.sourceOrganization
            let verdict: AccessVerdict =
                user.callerPolicies?.decide(request, work: work) ?? decider.decide(request, work: work)
            if case .denied(let text) = verdict {
                return KeyFault(resource.arn, .denied(text))
            }
        }
        return nil
    }

    /// Why a principal cannot send to or receive from a queue; nil if it can, or if the queue has no key.
    package func fault(of queue: QueueKey, _ access: KeyAccess, by user: @autoclosure () -> KeyUser) -> KeyFault? {
        guard let arn = key(of: KeyedResource(queue)) else { return nil }
        return fault(of: arn, access, for: .queue(queue.description), by: user())
    }

    /// Why a bus, or an archive of that bus, can neither take nor hand out events.
    package func fault(of resource: KeyedResource, onBus bus: @autoclosure () -> String) -> KeyFault? {
        guard let arn = key(of: resource) else { return nil }
        let bus = bus()
        return fault(of: arn, .send, for: .bus(bus), by: .events(for: bus, of: resource.account))
    }

    /// Why deliveries cannot use the secrets of a connection. AWS reads them with a service-linked role, so no Allow is needed.
    package func fault(of arn: String, forConnection key: ResourceKey) -> KeyFault? {
        let scope = KeyScope.connection(key)
        var user = KeyUser.events(for: scope.names.arn, of: key.account)
        user.isViaService = true
        user.needsAllow = false
        return fault(of: arn, .receive, for: scope, by: user)
    }

    /// Why CloudWatch Logs cannot use a key for a log group. Policies name the service with or without its region: one Allow is
    /// enough, and a Deny for either name holds.
    package func fault(
        of arn: String,
        _ access: KeyAccess,
        forLogGroup group: String,
        of account: AccountID,
        in region: String
    ) -> KeyFault? {
        func refusal(as name: String, needsAllow: Bool) -> KeyFault? {
            var user: KeyUser = KeyUser(
                .service(name: name, sourceARN: group, sourceAccount: account),
                from: .service(sourceARN: group, account: account)
            )
            user.needsAllow = needsAllow
            return fault(of: arn, access, for: .logGroup(group), by: user)
        }
        let regional: String = "logs.\(region).amazonaws.com"
        let global: String = "logs.amazonaws.com"
        guard let refused = refusal(as: regional, needsAllow: true) else {
            return refusal(as: global, needsAllow: false)
        }
        return refusal(as: global, needsAllow: true) == nil ? refusal(as: regional, needsAllow: false) : refused
    }

    /// Records that a fault holds up a resource, for ``unavailableKeys``.
    package func note(_ fault: KeyFault, holding resource: String) {
        refusals.note(fault, resource, at: storage.clock.now)
    }

    /// What ``unavailableKeys`` pause in one account and region, by ARN. A key may belong to another account.
    package func pausedResources(of account: AccountID, in region: String) -> [(
        arn: String, key: String, reason: String
    )] {
        var found: [String: (key: String, reason: String)] = [:]
        for (key, refusal) in refusals.current(at: storage.clock.now).sorted(by: { $0.key < $1.key }) {
            for text in refusal.resources {
                guard let arn = ARN(text), arn.account == account.description, arn.region == region else { continue }
                found[text] = (key, refusal.reason)
            }
        }
        for key in ring.boundKeys {
            guard let fault = fault(of: key) else { continue }
            for resource in ring.resources(boundTo: key)
            where resource.account == account && resource.region == region && isInUse(resource) {
                found[serviceARN(resource) ?? resource.arn] = (key, fault.summary)
            }
        }
        return found.sorted { $0.key < $1.key }.map { ($0.key, $0.value.key, $0.value.reason) }
    }

    /// The keys that pause a resource, by ARN. Denials, schedules and connections count only while they hold something up.
    package var unavailableKeys: [(arn: String, reason: String, resources: Int)] {
        var found = refusals.current(at: storage.clock.now).mapValues {
            (reason: $0.reason, resources: $0.resources.count)
        }
        for arn in ring.boundKeys {
            guard let fault = fault(of: arn) else { continue }
            let count = ring.resources(boundTo: arn).count(where: isInUse)
            if count > 0 { found[arn] = (fault.summary, count) }
        }
        return found.sorted { $0.key < $1.key }.map { ($0.key, $0.value.reason, $0.value.resources) }
    }
}

extension KeyedResource {
    fileprivate var arn: String {
        let (service, prefix) =
            switch kind {
            case .bus: ("events", "event-bus/")
            case .archive: ("events", "archive/")
            case .queue: ("sqs", "")
            }
        return "arn:\(ARN.partition(of: region)):\(service):\(region):\(account):\(prefix)\(name)"
    }
}
