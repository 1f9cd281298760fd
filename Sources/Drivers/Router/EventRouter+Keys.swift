import Encryption
import KeyManagement
import Queues
import ServiceKit
import StorePorts

extension EventRouter {
    /// The keys that tenants manage.
    package var keys: KeyCatalog { context.keys }

    /// Adds the rows of keys to the account data, and lets queues and deliveries follow their states.
    func connectKeys() {
        for service in keys.makeServices() { durableServices.add(service) }
        keys.onChange = { [weak targets] in targets?.keyChanged($0) }
        keys.warn = { [weak context] in context?.warn($0, $1) }
        keys.isInUse = { [weak context] in context?.isInUse($0) ?? true }
        keys.prepareBinding = { [weak keptLetters, weak context] resource, completion in
            guard let keptLetters, let context, resource.kind == .bus, !context.hasBusOrDeliveries(resource) else {
                return completion(.success(()))
            }
            keptLetters.detach(from: resource, completion: completion)
        }
        queues.keyFault = { [keys] queue in keys.key(of: KeyedResource(queue)).flatMap(keys.fault(of:)) }
    }
}

extension KeyCatalog {
    var storedPolicies: [StoredPolicy] {
        allKeys.compactMap { address in
            guard let text = self[address]?.policy else { return nil }
            return StoredPolicy(of: address.kmsARN, text: text) { [keys] edit, completion in
                keys.put(address) { current throws(ResourceError) in
                    guard var key = current else { throw .notFound(address) }
                    key.policy = key.policy.map(edit)
                    return key
                } completion: { result in
                    switch result {
                    case .success, .failure(.notFound): completion(nil)
                    case .failure(let error): completion(error)
                    }
                }
            }
        }
    }
}

extension RouterContext {
    fileprivate func isInUse(_ resource: KeyedResource) -> Bool {
        let (region, account, name) = (resource.region, resource.account, resource.name)
        switch resource.kind {
        case .queue: return queues.size(of: QueueKey(region: region, account: account, name: name)) != nil
        case .archive:
            return hasArchive(resource) || keys.serviceARN(resource) != nil || mayHaveSubscriberCopies(resource)
        case .bus:
            let letters: QueueKey = QueueKey(keeping: .bus(name), region: region, account: account)
            return (queues.size(of: letters)?.count ?? 0) > 0 || hasBusOrDeliveries(resource)
        }
    }

    /// Whether retries or kept letters may outlast a retained bus. Only the letters themselves tell which bus they are of.
    private func mayHaveSubscriberCopies(_ resource: KeyedResource) -> Bool {
        guard resource.name.utf8.starts(with: RetainedBusARN.keyedPrefix.utf8) else { return false }
        let state: CatalogState = catalog.state
        let hasLetters: Bool = queues.keptQueues(of: resource.account).contains { queue in
            if case .subscriber? = queue.key.keptOrigin { queue.size.count > 0 } else { false }
        }
        return hasLetters
            || state.index.revisions(of: resource.account).contains {
                state.revision($0)?.ownRetainedBus?.keyed == resource
            }
    }

    fileprivate func hasBusOrDeliveries(_ resource: KeyedResource) -> Bool {
        let bus: BusAddress = BusAddress(region: resource.region, account: resource.account, name: resource.name)
        let state: CatalogState = catalog.state
        return state.bus(bus) != nil || state.index.retired.contains { state.revision($0)?.bus == bus }
    }
}
