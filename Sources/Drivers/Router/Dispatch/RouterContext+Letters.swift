import Delivery
import EventModel
import KeyManagement
import Queues
import SansIO
import StorePorts

extension RouterContext: KeepingHost, PagingHost {
    package func noteChange(ofLettersIn queue: QueueKey, lost: UInt64) {
        observer?.noteChange(ofLettersIn: queue, lost: lost)
    }

    package func noteRemoval(of keys: [MessageKey], from queue: QueueKey) {
        history?.note(QueueConsumption(.removed, keys, in: queue.description))
    }

    package func noteFailure(_ error: StoreError) { notice(.storeFailed(error)) }

    package func lacksKey(of letter: StoredLetter) -> Bool { letter.governingKey(in: keys)?.fault(in: keys) != nil }

    package func withdrawn(among partitions: Set<QueueKey>, of owner: AccountID) -> Set<QueueKey>? {
        let state: CatalogState = catalog.state
        guard environment.unfitCause == nil, state.accounts.contains(owner), !isPaused(owner) else { return nil }
        return partitions.filter { targets(of: $0)?.allSatisfy(isWithdrawn) ?? false }
    }

    /// The targets whose letters a partition gets; nil for a kept queue that is no partition.
    func targets(of partition: QueueKey) -> [TargetRevision]? {
        guard let receiver = partition.receiver, case .bus(let name)? = partition.keptOrigin else { return nil }
        let bus: BusAddress = BusAddress(region: partition.region, account: partition.account, name: name)
        return catalog.state.targets(to: receiver, of: partition.account).filter { $0.bus == bus }
    }

    /// Whether the owner has withdrawn the permission for a target, or the subscriber has cancelled its binding.
    func isWithdrawn(_ revision: TargetRevision) -> Bool {
        guard let subscription = revision.target.subscription else { return false }
        if let failure = observer?.lastFailure(of: revision),
            SubscriptionFault(message: failure.message.withoutQuotes) == .unbound
        {
            return true
        }
        let budget: WorkBudget = work(of: revision.bus.account)
        let refusal: SubscriptionAuthorizer.Refusal? =
            subscriptions.refusal(of: subscription, rule: revision.ruleARN, target: revision.target.arn, work: budget)
        return refusal.map { $0.fault == .withdrawn && !DeliveryFailure.refusal($0.text).isRetryable } ?? false
    }
}
