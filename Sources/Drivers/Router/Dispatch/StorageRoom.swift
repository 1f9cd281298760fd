import Accounting
import Arrivals
import Delivery
import EventModel
import RuleCatalog

/// Decides whether the storage has room for an event, and for whom its deliveries count (decision 97).
package final class StorageRoom {
    private enum Payer {
        case owner
        case archive
        case subscriber(SubscriberShare)
    }

    /// What the targets of an event need beside the storage of their owner.
    private struct Demand {
        var targets: [UInt64] = []
        var hasArchive: Bool = false
        /// A share for each target of a subscriber, with the key of that target at the same index.
        var shares: [SubscriberShare] = []
        var sharedTargets: [UInt64] = []
    }

    private unowned let targets: TargetDispatcher
    package let evictions: Evictions
    private var payers: [UInt64: Payer] = [:]
    /// Adjacent events mostly have the same targets.
    private var latest: Demand = Demand()

    init(_ targets: TargetDispatcher) {
        self.targets = targets
        evictions = Evictions(targets)
    }

    /// Counts an event for its targets until its path ends the arrival. Returns why there is no room for it.
    func admit(_ bytes: Int, for keys: [UInt64], by path: IntakePath) -> QuotaExcess? {
        guard let usage = path.usage else { return nil }
        if keys != latest.targets { latest = demand(of: keys) }
        if latest.hasArchive, !path.isRedrive, let excess = usage.excessForArchive() { return excess }
        if path.leavesRoom, let excess = crowding(by: bytes, of: usage) { return excess }
        for index in latest.shares.indices {
            let (share, key): (SubscriberShare, UInt64) = (latest.shares[index], latest.sharedTargets[index])
            if let excess = share.excess(storing: bytes, rule: { evictions.obstacle(in: share, to: key) }) {
                return excess
            }
        }
        return path.beginArrival(of: bytes, targets: keys.count, shares: latest.shares)
    }

    /// Why an event that can wait would take the room of live ones.
    private func crowding(by bytes: Int, of usage: AccountUsage) -> QuotaExcess? {
        var excess: QuotaExcess = QuotaExcess(
            account: usage.account,
            quota: .storedMegabytes,
            limit: (usage.storageCapacity ?? 0) >> 20
        )
        if let share = latest.shares.first(where: { !$0.hasRoomToSpare(for: bytes) }) {
            excess.cause = "The share of subscriber \(share.subscriber) is half full. The rest is for live events."
            return excess
        }
        guard !usage.hasRoomToSpare(for: bytes * (latest.targets.count - latest.shares.count)) else { return nil }
        excess.cause =
            "Account \(usage.account) uses three quarters of its storage (storedMegabytes is \(excess.limit)). "
            + "The rest is for live events."
        return excess
    }

    private func demand(of keys: [UInt64]) -> Demand {
        var demand: Demand = Demand(targets: keys)
        for key in keys {
            switch payer(of: key) {
            case .owner: break
            case .archive: demand.hasArchive = true
            case .subscriber(let share):
                demand.shares.append(share)
                demand.sharedTargets.append(key)
            }
        }
        return demand
    }

    /// The share that the deliveries of a target count for; nil if they count for its own account.
    func share(of key: UInt64) -> SubscriberShare? {
        if case .subscriber(let share) = payer(of: key) { share } else { nil }
    }

    private func payer(of key: UInt64) -> Payer {
        if let known = payers[key] { return known }
        guard let kind = targets.target(key) else { return .owner }
        var payer: Payer = type(of: kind).isArchive ? .archive : .owner
        if let subscriber = targets.shareholder(of: kind.target) {
            payer = .subscriber(targets.context.ledger[kind.target.account].share(of: subscriber))
        }
        payers[key] = payer
        return payer
    }

    func forget(_ key: UInt64) {
        evictions.note(isBehind: false, key, share: nil)
        payers[key] = nil
    }
}
