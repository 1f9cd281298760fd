import Delivery
import EventModel
import SansIO
import StorePorts

extension EventRouter {
    /// The number of events that wait for targets in remote cells, in memory and on disk, by the target's account. An event
    /// counts once for each target that it waits for.
    public var eventsWaitingForOtherCells: [AccountID: UInt64] {
        var waiting: [AccountID: UInt64] = [:]
        for (account, keys) in targets.targetsByOwner where !catalog.state.accounts.contains(account) {
            let count = keys.reduce(UInt64(0)) { sum, key in
                let arn = catalog.state.revision(key)?.target.arn ?? ""
                return isElsewhere(arn) ? sum : sum + targets.delivery.backlog(of: key).count
            }
            if count > 0 { waiting[account] = count }
        }
        return waiting
    }
}

extension EventRouter {
    /// The bytes that wait for targets, by the bus of their rules, and how full the fullest limited queue is, in thousandths.
    public var waitingBytes: (byBus: [BusAddress: UInt64], fullest: Int) {
        var sum = WaitingBytes()
        for target in targets.delivery.targets { add(target, to: &sum) }
        return (sum.byBus, sum.fullest)
    }

    /// Counts the same with a part of the targets in each turn.
    public func countWaitingBytes(then: @escaping (_ byBus: [BusAddress: UInt64], _ fullest: Int) -> Void) {
        var sum = WaitingBytes()
        context.clock.inPieces(targets.delivery.targets[...], for: .node, of: 1_024) { [self] target in
            add(target, to: &sum)
        } then: {
            then(sum.byBus, sum.fullest)
        }
    }

    /// The deliveries that wait for paused rules, by bus.
    package var pausedDeliveries: [BusAddress: UInt64] {
        catalog.state.pausedRules.accounts.reduce(into: [:]) { counts, account in
            counts.merge(targets.pausedDeliveries(of: account), uniquingKeysWith: +)
        }
    }

    private struct WaitingBytes {
        var byBus: [BusAddress: UInt64] = [:]
        var fullest = 0
    }

    private func add(_ target: UInt64, to sum: inout WaitingBytes) {
        let size = targets.delivery.backlog(of: target)
        guard size != .zero, !context.duplicates.keys.contains(target) else { return }
        if let bus = catalog.state.revision(target)?.book { sum.byBus[bus, default: 0] += size.bytes }
        let others = targets.others(beside: target)
        sum.fullest = max(sum.fullest, targets.delivery.fullness(of: target, beside: others) ?? 0)
    }
}
