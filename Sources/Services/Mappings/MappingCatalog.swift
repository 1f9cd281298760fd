import Authorization
import Delivery
import Polling
import Router
import ServiceKit

/// The event source mappings of a cell. Each row has a poller.
package final class MappingCatalog {
    /// For each account and region.
    package static let quota: Int = 10_000

    package let table: ResourceTable<Mapping>
    package let pollers: PollerRegistry
    private let functions: any FunctionPort
    private unowned let router: EventRouter

    package init(_ router: EventRouter, pollers: PollerRegistry, functions: any FunctionPort) {
        (self.router, self.pollers, self.functions) = (router, pollers, functions)
        table = ResourceTable(router.resourceStorage, quota: Self.quota)
        table.onChange = { [weak self] in self?.updatePoller($0) }
        router.durableServices.add(table)
        router.registerResolver { [weak self] in ResourceKey(mappingARN: $0).flatMap { self?.resolve($0).resource } }
    }

    /// Resolves a mapping that may not exist.
    package func resolve(_ key: ResourceKey) -> Resolved<ResourceKey> {
        var resource = PolicyResource(arn: key.mappingARN, account: key.account, region: key.region)
        resource.tags = table[key]?.tags ?? []
        return Resolved(address: key, resource: resource)
    }

    /// The UUID of another mapping with the same queue and function.
    package func duplicate(of mapping: Mapping, at key: ResourceKey) -> String? {
        pollers.pollers(reading: mapping.queue).lazy.map(\.definition).first {
            $0.kind == .mapping && $0.target == mapping.function && $0.name != key.name
        }?.name
    }

    /// Checks that the function's role can consume the queue, and completes with the queue's visibility timeout.
    package func verify(
        _ mapping: Mapping,
        at key: ResourceKey,
        completion: @escaping (Result<Duration, DeliveryFailure>) -> Void
    ) {
        let function = MappedFunction(mapping, at: key, router: router, functions: functions)
        HostedQueue(mapping.queue, router: router, pollers: pollers) { function.reader }.verify(completion: completion)
    }

    private func updatePoller(_ key: ResourceKey) {
        guard let mapping = table[key] else { return pollers.remove(key.mappingARN) }
        var definition = PollerDefinition(
            .mapping,
            arn: key.mappingARN,
            name: key.name,
            account: key.account,
            region: key.region,
            queue: mapping.queue,
            target: mapping.function
        )
        definition.isEnabled = mapping.isEnabled
        definition.filter = mapping.filter
        definition.batchSize = mapping.batchSize
        definition.window = .seconds(mapping.windowSeconds)
        if let limit = mapping.maximumConcurrency { definition.maximumConcurrency = limit }
        let function = MappedFunction(mapping, at: key, router: router, functions: functions)
        let source = HostedQueue(mapping.queue, router: router, pollers: pollers) { function.reader }
        pollers.set(definition, source: source, handler: function)
    }
}
