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

    package func lacksKey(of letter: StoredLetter) -> Bool { letter.sourceKey?.fault(in: keys) != nil }

    package func withdrawn(among partitions: Set<QueueKey>, of owner: AccountID) -> Set<QueueKey>? {
        let state: CatalogState = catalog.state
        guard environment.unfitCause == nil, state.accounts.contains(owner), !isPaused(owner) else { return nil }
        var left: Set<Party> = Set(partitions.compactMap { Party($0) })
        for key in state.index.revisions(of: owner).sorted() where !left.isEmpty && !state.index.retired.contains(key) {
            guard let revision = state.revision(key), let receiver = AccountID(owning: revision.target.arn) else {
                continue
            }
            let party: Party = Party(bus: revision.bus, receiver: receiver)
            if left.contains(party), !isWithdrawn(revision) { left.remove(party) }
        }
        return partitions.filter { Party($0).map(left.contains) ?? false }
    }

    private func isWithdrawn(_ revision: TargetRevision) -> Bool {
        guard let subscription = revision.target.subscription else { return false }
        let budget: WorkBudget = work(of: revision.bus.account)
        let refusal: SubscriptionAuthorizer.Refusal? =
            subscriptions.refusal(of: subscription, rule: revision.ruleARN, target: revision.target.arn, work: budget)
        return refusal.map { $0.fault == .withdrawn && !DeliveryFailure.refusal($0.text).isRetryable } ?? false
    }
}

/// An account that gets events of a bus.
private struct Party: Hashable {
    let bus: BusAddress
    let receiver: AccountID
}

extension Party {
    /// Nil for a kept queue that is no partition.
    init?(_ partition: QueueKey) {
        guard let receiver = partition.receiver, case .bus(let name)? = partition.keptOrigin else { return nil }
        self.init(bus: BusAddress(region: partition.region, account: partition.account, name: name), receiver: receiver)
    }
}
