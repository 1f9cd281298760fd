import EventModel
import PeerProtocol
import SansIO
import ServiceKit

/// Binds resources to customer keys, and keeps their wrapped data keys. Bindings move and are purged with their account.
package final class KeyRing {
    /// Set it before the start. The ring does not keep it alive.
    package weak var customerKeys: (any CustomerKeyPort)?
    package var service: any DurableService { table }

    let table: ResourceTable<DataKeyRecord>
    let storage: ResourceStorage
    let store: EncryptedStore
    private var rows: [DataKeyID: ResourceKey] = [:]
    private var current: [KeyedResource: ResourceKey] = [:]
    private var bound: [String: Set<KeyedResource>] = [:]
    private(set) var byResource: [KeyedResource: Set<ResourceKey>] = [:]
    private(set) var byCustomerKey: [String: Set<ResourceKey>] = [:]
    private(set) var released: [AccountID: Set<ResourceKey>] = [:]

    /// Changes have a queue of their own, so that a change of another table can wait for them.
    package init(_ store: EncryptedStore, sharing shared: ResourceStorage) {
        self.store = store
        storage = ResourceStorage(
            store: store,
            clock: shared.clock,
            budget: shared.budget,
            changes: SerialChanges(),
            isPaused: shared.isPaused
        )
        table = ResourceTable(storage, quota: .max)
        table.onReplace = { [weak self] in self?.index($0, from: $1, to: $2) }
        store.ring = self
    }

    /// The ARN of the resource's key, also after that key was deleted.
    package func customerKey(of resource: KeyedResource) -> String? {
        current[resource].flatMap { table[$0]?.customerKey }
    }

    package var hasBindings: Bool { !bound.isEmpty }

    /// The ARNs of the keys to which resources are bound.
    package var boundKeys: [String] { bound.keys.sorted() }

    package func resources(boundTo key: String) -> [KeyedResource] {
        (bound[key] ?? []).sorted {
            ($0.account, $0.region, $0.kind.rawValue, $0.name) < ($1.account, $1.region, $1.kind.rawValue, $1.name)
        }
    }

    func currentRow(of resource: KeyedResource) -> ResourceKey? { current[resource] }

    /// The stored data key for new data of a resource; nil if it has none, or that is erased.
    func usableKey(of resource: KeyedResource) -> DataKeyID? {
        isErased(resource) ? nil : current[resource].map(Self.id)
    }

    /// The piece that lets another cell encrypt the data of a resource before the customer key has moved; nil without a usable key.
    ///
    /// There, only the encryption of the row protects the data key, until the move replaces that row.
    package func piece(aheadOf resource: KeyedResource) -> MovePiece? {
        guard let row = current[resource], var record = table[row],
            case .success(let plain) = Result(catching: { try material(of: Self.id(row)) })
        else { return nil }
        (record.customerKey, record.material) = (nil, plain)
        let entry: MoveEntry = MoveEntry(key: row.text, value: JSONValue.object(record.object).bytes)
        return .service(name: table.name, format: table.format, [entry])
    }

    func storedKeys(of resource: KeyedResource) -> [DataKeyID] { (byResource[resource] ?? []).map(Self.id) }

    /// Whether the resource is bound to a key whose deletion has erased its data.
    package func isErased(_ resource: KeyedResource) -> Bool {
        current[resource].flatMap { table[$0] }?.isErased ?? false
    }

    func isErased(_ id: DataKeyID) -> Bool { rows[id].flatMap { table[$0] }?.isErased ?? false }

    func material(of id: DataKeyID) throws(CipherFailure) -> [UInt8] {
        guard let row = rows[id], let record = table[row] else { throw .noKey }
        guard !record.isErased else { throw .erased }
        guard let key = record.customerKey else { return record.material }
        guard let material = customerKeys?.unwrap(record.material, under: key, context: Array(row.text.utf8)) else {
            throw .noKey
        }
        return material
    }

    static func id(_ row: ResourceKey) -> DataKeyID {
        DataKeyID(account: row.account.number, number: (UInt64(row.name, radix: 16) ?? 0) | DataKeyID.storedFlag)
    }

    private func index(_ row: ResourceKey, from old: DataKeyRecord?, to new: DataKeyRecord?) {
        if let old {
            let resource = old.resource(at: row)
            byResource.remove(row, at: resource)
            byCustomerKey.remove(row, at: old.customerKey)
            released.remove(row, at: row.account)
            if current[resource] == row {
                current[resource] = nil
                bound.remove(resource, at: old.customerKey)
            }
        }
        if let new {
            let resource = new.resource(at: row)
            byResource[resource, default: []].insert(row)
            if new.releaseDay != nil { released[row.account, default: []].insert(row) }
            if new.isCurrent { current[resource] = row }
            if let key = new.customerKey {
                if !new.isErased { byCustomerKey[key, default: []].insert(row) }
                if new.isCurrent { bound[key, default: []].insert(resource) }
            }
        }
        rows[Self.id(row)] = new == nil ? nil : row
        store.keyChanged(Self.id(row))
    }
}

extension Dictionary where Value: SetAlgebra {
    fileprivate mutating func remove(_ element: Value.Element, at key: Key?) {
        guard let key else { return }
        self[key]?.remove(element)
        if self[key]?.isEmpty == true { self[key] = nil }
    }
}
