import Authorization
import EventModel
import Router
import ServiceKit

/// CloudWatch Logs, as far as buses, pipes and functions need it.
package final class LogCatalog {
    package let groups: LogGroups
    package let access: LogAccess
    package let buffer: LogBuffer
    package let vended: VendedLogs

    package init(_ router: EventRouter) {
        groups = LogGroups(router)
        access = LogAccess(router, groups: groups)
        buffer = LogBuffer(access)
        vended = VendedLogs(router, buffer: buffer)
        router.register(LogGroupTarget.self, backend: access)
        let isExternal = { [weak router] (arn: ARN) in
            router.map { PipeSender.isExternal(arn, dispatcher: $0.targets) } ?? true
        }
        router.registerResolver { [weak self] arn in
            guard let self, arn.service == "logs", !isExternal(arn) else { return nil }
            return resource(arn)
        }
        router.registerPolicies { [weak self] in self?.storedPolicies ?? [] }
    }

    package func resolve(_ stream: StreamAddress) -> Resolved<StreamAddress> {
        Resolved(address: stream, resource: access.resource(stream))
    }

    /// A group as the operations see it that take its name.
    package func resolve(group key: ResourceKey) -> Resolved<ResourceKey> {
        Resolved(address: key, resource: access.resource(StreamAddress(key, "")))
    }

    package func resolve(_ key: ResourceKey) -> Resolved<ResourceKey> { Resolved(address: key, resource: tagged(key)) }

    /// No policy can know the ID of a delivery before it exists.
    package func resolve(newDelivery key: ResourceKey) -> Resolved<ResourceKey> {
        Resolved(address: key, resource: tagged(DeliveryPart.Role.delivery.key("*", beside: key)))
    }

    /// A group by the ARN of its tags, or a ``DeliveryPart``.
    package func tagged(_ key: ResourceKey) -> PolicyResource {
        guard key.kind == DeliveryPart.kind else { return access.tagged(key) }
        return PolicyResource(
            arn: key.logsARN,
            account: key.account,
            region: key.region,
            tags: vended.table[key]?.tags ?? []
        )
    }

    private func resource(_ arn: ARN) -> PolicyResource? {
        if let key = ResourceKey(deliveryPart: arn) { return tagged(key) }
        var group = arn
        let parts = arn.resource.split(separator: ":", maxSplits: 3, omittingEmptySubsequences: false)
        let isStream = parts.count == 4 && parts[2] == "log-stream"
        if isStream { group.resource = parts.prefix(2).joined(separator: ":") }
        guard let key = ResourceKey(logGroup: group) else { return nil }
        return parts.count == 2 ? tagged(key) : access.resource(StreamAddress(key, isStream ? String(parts[3]) : ""))
    }

    private var storedPolicies: [StoredPolicy] {
        groups.context.catalog.state.accounts.sorted().flatMap { account in
            policies(of: account, in: access.policies, \.document) + policies(of: account, in: vended.table, \.policy)
        }
    }

    private func policies<Record>(
        of account: AccountID,
        in table: ResourceTable<Record>,
        _ path: WritableKeyPath<Record, String?>
    ) -> [StoredPolicy] {
        table.keys(of: account).compactMap { key in
            guard let text = table[key]?[keyPath: path] else { return nil }
            return StoredPolicy(of: key.logsARN, text: text) { [groups] edit, completion in
                groups.change(of: account) { () throws(ResourceError) in
                    guard var record = table[key] else { return [] }
                    record[keyPath: path] = record[keyPath: path].map(edit)
                    return [try table.prepare(record, at: key)]
                } completion: { result in
                    if case .failure(let error) = result { completion(error) } else { completion(nil) }
                }
            }
        }
    }
}
