import Accounting
import Delivery
import EventModel
import RuleCatalog
import SansIO
import StorePorts

/// Finds the subscribers that lag, and lowers the limits of their backlogs when a bus needs the storage (decision 97).
///
/// A target is **behind** if it delivers less in one interval than waited for it before. A subscriber **lags** once one of its
/// targets after another has been behind for ``patience``, so replacing a target gains it nothing.
package final class Laggards {
    /// A receiving account on the buses of an owner.
    struct Party: Hashable, Comparable {
        let owner: AccountID
        let receiver: AccountID

        static func < (left: Party, right: Party) -> Bool {
            left.owner == right.owner ? left.receiver < right.receiver : left.owner < right.owner
        }
    }

    private struct Watch {
        let party: Party
        /// The counts at the latest review.
        var waiting: UInt64 = 0
        var delivered: UInt64 = 0
        var isBehind: Bool = false
        var evictedAt: Timestamp?
    }

    /// A lowered limit of a backlog.
    struct Limit {
        let bytes: UInt64
        let since: Timestamp
    }

    package static let patience: Duration = .seconds(60)
    static let interval: Duration = .seconds(2)

    let context: RouterContext
    unowned let targets: TargetDispatcher
    private var watches: [UInt64: Watch] = [:]
    private var behindSince: [Party: Timestamp] = [:]
    /// The targets that give way if the storage runs short, by their owner and party.
    private(set) var yielding: [AccountID: [Party: [UInt64]]] = [:]
    private var yieldingKeys: Set<UInt64> = []
    var limits: [UInt64: Limit] = [:]
    /// The latest decision about each owner's shortage.
    var reliefs: [AccountID: Relief] = [:]
    private var isScheduled: Bool = false

    init(_ targets: TargetDispatcher) {
        self.targets = targets
        context = targets.context
    }

    func watch(_ target: RuleTarget) {
        let key: UInt64 = target.revision.target.key
        let party: Party = Party(owner: target.account, receiver: target.receiver ?? target.account)
        if watches[key] == nil { watches[key] = Watch(party: party) }
        wake()
    }

    /// Stops a target from giving way at once. With `keepingLag`, the next review decides anew.
    func forget(_ key: UInt64, keepingLag: Bool = false) {
        guard let party = watches[key]?.party else { return }
        if !keepingLag { watches[key] = nil }
        limits[key] = nil
        guard yieldingKeys.remove(key) != nil else { return }
        yielding[party.owner]?[party]?.removeAll { $0 == key }
        reliefs[party.owner] = nil
    }

    /// Starts the reviews, which go on while something waits for a watched target.
    func wake() {
        guard !isScheduled, !watches.isEmpty else { return }
        isScheduled = true
        _ = context.clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.review() }
    }

    /// Whether a target lags, and its owner lets it give way.
    func givesWay(_ key: UInt64) -> Bool { !yieldingKeys.isEmpty && yieldingKeys.contains(key) }

    func byteLimit(of key: UInt64) -> UInt64? { limits.isEmpty ? nil : limits[key]?.bytes }

    /// Since when the subscriber of a target is behind; nil unless it lags, and this target is behind.
    package func laggingSince(_ key: UInt64) -> Timestamp? {
        guard let watch = watches[key], watch.isBehind, let since = behindSince[watch.party] else { return nil }
        return context.clock.now - since >= Self.patience ? since : nil
    }

    /// The targets that lag and keep their back pressure, in the order of their keys.
    package var obstructing: [UInt64] {
        watches.keys.filter { laggingSince($0) != nil && !givesWay($0) }.sorted()
    }

    private func review() {
        var filled: [UInt64] = []
        context.clock.inPieces(Array(watches.keys)[...], for: .node, of: 1_024) { [weak self] key in
            if self?.measure(key) == true { filled.append(key) }
        } then: { [weak self] in
            guard let self else { return }
            conclude(behind: filled.filter { watches[$0]?.isBehind == true }.sorted())
            isScheduled = false
            guard context.isServing else { return }
            relieveDisk()
            if !filled.isEmpty { wake() }
        }
    }

    /// Returns whether a target has to be measured again.
    private func measure(_ key: UInt64) -> Bool {
        guard var watch = watches[key] else { return false }
        let backlog: BacklogSize = targets.delivery.backlog(of: key)
        let limit: Limit? = limits[key]
        guard backlog.count > 0 || watch.waiting > 0 || watch.isBehind else { return false }
        let delivered: UInt64 = targets.delivery.deliveredCount(of: key)
        // A backlog that has shrunk by evictions has not caught up. Otherwise an emptied one could stop the bus for another minute.
        if limit != nil { watch.evictedAt = context.clock.now }
        let hasGivenWay: Bool = watch.evictedAt.map { context.clock.now - $0 <= Self.patience } ?? false
        let isSlow: Bool = hasGivenWay || backlog.count > 0 && delivered &- watch.delivered < watch.waiting
        watch.isBehind = isSlow && !isHeldByOwner(key)
        watch.waiting = backlog.count
        watch.delivered = delivered
        watches[key] = watch
        if let limit, backlog.bytes <= limit.bytes, context.clock.now - limit.since >= Self.interval {
            limits[key] = nil
        }
        return backlog.count > 0 || watch.isBehind
    }

    /// Whether the deliveries wait for the owner's account, key or node, which is not the subscriber's fault.
    private func isHeldByOwner(_ key: UInt64) -> Bool {
        guard let target = targets.target(key)?.target else { return true }
        return context.isPaused(target.account) || context.keys.source(of: target)?.fault != nil
            || targets.isInDoubt(key)
    }

    private func conclude(behind keys: [UInt64]) {
        let former: [Party: Timestamp] = behindSince
        behindSince = [:]
        yielding = [:]
        yieldingKeys = []
        reliefs = [:]
        for key in keys {
            guard let party = watches[key]?.party else { continue }
            behindSince[party] = former[party] ?? context.clock.now + (.zero - Self.interval)
            guard laggingSince(key) != nil, let target = targets.target(key)?.target,
                targets.whenFull(of: target) == .dropOldest
            else { continue }
            yielding[party.owner, default: [:]][party, default: []].append(key)
            yieldingKeys.insert(key)
        }
        limits = limits.filter { yieldingKeys.contains($0.key) }
    }
}
