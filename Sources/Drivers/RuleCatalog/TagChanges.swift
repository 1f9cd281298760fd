import EventModel

/// A resource of EventBridge that carries tags.
public enum TaggedResource: Sendable, Equatable {
    /// A bus.
    case bus(BusAddress)
    /// A rule.
    case rule(String, BusAddress)

    /// Reads the ARN of a bus or a rule; nil for any other text.
    public init?(arn text: String) {
        if let bus = BusAddress(arn: text) {
            self = .bus(bus)
            return
        }
        guard let arn = ARN(text), arn.hasPartitionOfRegion, arn.service == "events",
            let account = AccountID(arn.account),
            arn.resource.utf8.starts(with: "rule/".utf8)
        else { return nil }
        let path = arn.resource.dropFirst("rule/".count)
        let name: Substring
        let bus: Substring
        if let slash = path.lastIndex(of: "/") {
            name = path[path.index(after: slash)...]
            bus = path[..<slash]
        } else {
            name = path
            bus = Substring(BusAddress.defaultName)
        }
        guard !name.isEmpty, !bus.isEmpty else { return nil }
        self = .rule(String(name), BusAddress(region: arn.region, account: account, name: String(bus)))
    }
}

/// Tags of buses and rules (spec: control §3.5).
extension Catalog {
    /// The tags of a resource.
    ///
    /// - Throws: ``CatalogError`` when the resource does not exist.
    public func tags(of resource: TaggedResource) throws(CatalogError) -> [Tag] {
        switch resource {
        case .bus(let address): try state.existingBus(address).tags
        case .rule(let name, let address): try state.existingRule(name, on: address).tags
        }
    }

    /// Sets and removes tags of a resource.
    public func changeTags(
        of resource: TaggedResource,
        set: [Tag],
        remove: [String],
        completion: @escaping (Result<Void, CatalogError>) -> Void
    ) {
        let limit = state.quotas.tagsPerResource
        let change = { (tags: [Tag]) throws(CatalogError) -> [Tag] in
            let merged = tags.merging(set, removing: remove)
            // A subscriber must not be able to take the place of the owner's tag.
            guard merged.count(where: { $0.key != WhenFull.tag }) <= limit else { throw .tooManyTags }
            return merged
        }
        switch resource {
        case .bus(let address):
            updateBus(address) { (bus) throws(CatalogError) in
                var bus = bus
                bus.tags = try change(bus.tags)
                return bus
            } completion: { result in
                completion(result.map { _ in })
            }
        case .rule(let name, let address):
            updateRule(name, on: address, usesReserve: set.contains { $0.key == WhenFull.tag }) {
                (rule) throws(CatalogError) in
                var rule = rule
                rule.tags = try change(rule.tags)
                return rule
            } completion: { result in
                completion(result.map { _ in })
            }
        }
    }
}
