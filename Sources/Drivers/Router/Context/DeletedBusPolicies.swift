import Authorization
import EventModel
import Queues
import SansIO
import ServiceKit
import StorePorts

/// The policy of a deleted bus that hid fields. The name of its row is that of the bus, a colon and the time.
struct DeletedBusPolicy: TaggedRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("deleted-bus-policy")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "policies of deleted buses"
    static let maximumTags: Int = .max
    static let replacesResource: Bool = true

    let policy: String
    /// By the wall clock.
    let deleted: Timestamp
    /// Those of the bus, which conditions may test.
    var tags: [Tag] = []

    var object: JSONObject { ["policy": .string(policy), "deleted": .integer(deleted.milliseconds)] }
}

extension DeletedBusPolicy {
    init?(_ object: JSONObject) {
        guard let policy = object["policy"]?.string, let deleted = object["deleted"]?.integer else { return nil }
        self.init(policy: policy, deleted: Timestamp(milliseconds: Int64(deleted)))
    }
}

/// Letters, errors and the history outlive their bus, so its policy goes on hiding their fields.
final class DeletedBusPolicies {
    private static let longestQueueRetention: Duration = .seconds(14 * 86_400)
    /// Deliveries can become letters long after the deletion.
    private static let deliveryTime: Duration = .seconds(16 * 86_400)

    let table: ResourceTable<DeletedBusPolicy>
    private let clock: any ClockPort
    private let queues: QueueDriver
    private let suspensions: Suspensions

    init(_ storage: ResourceStorage, suspensions: Suspensions, queues: QueueDriver) {
        self.suspensions = suspensions
        table = ResourceTable(storage, quota: .max)
        clock = storage.clock
        self.queues = queues
        table.onAccountChange = { [weak self] in self?.removeIfExpired($0) }
    }

    /// Whether a test holds for a deleted bus, as it was last. Without a name, all buses of the account and region count.
    func contains(named name: String?, of account: AccountID, in region: String, where test: (PolicyResource) -> Bool)
        -> Bool
    {
        if table.hasUndecodableRow(of: account, region: region) { return true }
        return keys(named: name, of: account, in: region).contains { key in
            guard let row = table[key], !isExpired(row, of: account) else { return false }
            let bus: BusAddress = BusAddress(
                region: region,
                account: account,
                name: String(key.name.prefix { $0 != ":" })
            )
            return test(
                PolicyResource(arn: bus.arn, account: account, region: region, tags: row.tags, policy: row.policy)
            )
        }
    }

    func add(_ policy: String, tags: [Tag], of bus: BusAddress, completion: @escaping (CatalogError?) -> Void) {
        for key in keys(named: nil, of: bus.account, in: bus.region) { removeIfExpired(key) }
        let row: DeletedBusPolicy = DeletedBusPolicy(policy: policy, deleted: clock.wall, tags: tags)
        let same: ResourceKey? = keys(named: bus.name, of: bus.account, in: bus.region).first { key in
            table[key].map { TextKey($0.policy) == TextKey(policy) && $0.tags == tags } ?? false
        }
        let new: ResourceKey = table.key("\(bus.name):\(row.deleted.milliseconds)", of: bus.account, region: bus.region)
        table.put(same ?? new, usesReserve: true) { _ throws(ResourceError) in
            row
        } completion: { (result: Result<DeletedBusPolicy, ResourceError>) in
            switch result {
            case .success: completion(nil)
            case .failure(.store(let error)): completion(.store(error))
            case .failure(.tooLarge(let text)): completion(.tooLarge(text))
            case .failure(let error): completion(.store(StoreError(.failed, "the policy cannot be stored: \(error)")))
            }
        }
    }

    private func keys(named name: String?, of account: AccountID, in region: String) -> [ResourceKey] {
        let prefix: String = name.map { "\($0):" } ?? ""
        let all: [String] = table.names(of: account, region: region)
        let rest: ArraySlice<String> = all[all.orderedIndex { TextKey($0) < TextKey(prefix) }...]
        return rest.prefix { $0.utf8.starts(with: prefix.utf8) }.map { table.key($0, of: account, region: region) }
    }

    private func isExpired(_ row: DeletedBusPolicy, of account: AccountID) -> Bool {
        let lifetime: Duration = suspensions.extending(Self.longestQueueRetention + Self.deliveryTime, of: account)
        let overdue: Duration = clock.wall - row.deleted - lifetime
        guard overdue > .zero else { return false }
        // Any kept letter from before then may have an event of the bus.
        return !queues.keptQueues(of: account).contains { queue in
            queue.size.count > 0 && (queue.size.oldest.map { clock.now - $0 >= overdue } ?? true)
        }
    }

    /// An expired row has no effect, so after a failure it can wait for the next start or deletion.
    private func removeIfExpired(_ key: ResourceKey) {
        guard let row = table[key], isExpired(row, of: key.account) else { return }
        table.delete(key, if: { [self] in isExpired($0, of: key.account) }, completion: { _ in })
    }
}
