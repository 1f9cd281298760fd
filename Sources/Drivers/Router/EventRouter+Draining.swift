import Delivery
import EventModel
import ServiceKit
import StorePorts

/// Emptying a node before maintenance.
extension EventRouter {
    /// The deliveries of one target that are not complete.
    public struct WaitingTarget: Sendable, Equatable {
        /// The target's ARN.
        public var target: String
        /// The rule's ARN.
        public var rule: String
        /// Deliveries whose first attempt is not complete.
        public var fresh: UInt64
        /// Deliveries in the retry queue.
        public var parked: UInt64
        /// The latest failure on the way to a bus of a remote cell, or nil.
        public var trouble: String?
        /// Whether that failure suggests that the cell cannot be reached. Otherwise the cell has given a reason.
        public var isUnreachable: Bool
    }

    /// Whether the node takes nothing new: no events and messages of callers, and no events of remote cells. Their senders keep
    /// them and try again. Schedules happen late. Everything else goes on: deliveries, the rules that they pass, and consumers.
    public var isDraining: Bool {
        get { context.isDraining }
        set {
            context.isDraining = newValue
            for service in durableServices.all { service.drain(newValue) }
        }
    }

    /// The targets that events wait for, those with the most deliveries first.
    public var waitingTargets: [WaitingTarget] {
        let found = targets.delivery.waiting.compactMap { waiting -> WaitingTarget? in
            guard !context.duplicates.keys.contains(waiting.target) else { return nil }
            let revision = catalog.state.revision(waiting.target)
            let arn = revision?.target.arn
            return WaitingTarget(
                target: arn ?? "a target that is no longer known",
                rule: revision?.ruleARN ?? "",
                fresh: waiting.fresh.count,
                parked: waiting.parked.count,
                trouble: arn.flatMap(remoteTrouble),
                isUnreachable: arn.map(context.recentVerdicts.isUnreachable) == true
            )
        }
        return found.sorted { left, right in
            let sizes = (left.fresh + left.parked, right.fresh + right.parked)
            return sizes.0 == sizes.1 ? left.target < right.target : sizes.0 > sizes.1
        }
    }

    /// A failure of the link no longer explains anything once the target's account has moved into this cell.
    private func remoteTrouble(of arn: String) -> String? {
        guard let line = context.recentVerdicts.line(of: arn, now: now) else { return nil }
        let owner: AccountID? = ARN(arn).flatMap { AccountID($0.account) }
        return owner.map(context.isRemote) == false ? nil : line
    }

    /// Whether accepted events are still being written, and are in no queue yet.
    public var isWriting: Bool { context.appending.bytes > 0 }

    /// Attempts all waiting deliveries at once, also those that wait after failures.
    public func retryEverything() {
        targets.delivery.retryNow(targets.delivery.waiting.map(\.target))
    }
}
