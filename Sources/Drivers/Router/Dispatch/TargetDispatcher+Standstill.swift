import Authorization
import Delivery
import EventModel
import SansIO
import StorePorts

/// Deliveries wait, without using up attempts, while their account moves, and while their sender or receiver is suspended or removed.
extension TargetDispatcher {
    /// Why nothing is attempted for a target; nil if its accounts are running.
    @inline(__always) func standstill(of key: UInt64) -> DeliveryFailure? {
        context.catalog.state.paused.isEmpty && context.accounts.removed.isEmpty ? nil : reasonOfStandstill(of: key)
    }

    private func reasonOfStandstill(of key: UInt64) -> DeliveryFailure? {
        if let failure = target(key).flatMap({ standstill(of: $0) }) { return failure }
        guard isMoving(key) else { return nil }
        let text: String = "The account of the rule is moving to another cell."
        return DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true)
    }

    /// The same for the accounts at both ends of a target. Deliveries for a removed account wait for a route if the cell has peers.
    func standstill(of kind: any TargetKind) -> DeliveryFailure? {
        if let account = suspendedAccount(of: kind) { return .suspended(account) }
        guard let receiver = kind.target.receiver, receiver != kind.target.account, !type(of: kind).isExternal,
            context.accounts[receiver] == .removed, !context.isRemote(receiver)
        else { return nil }
        let text: String = PolicyDecider.removalText(receiver)
        return DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true)
    }

    /// Whether the rule of a target is paused, or its subscriber stopped. That also holds for the rule's former targets.
    @inline(__always) package func isRulePaused(_ key: UInt64) -> Bool {
        if !context.subscribers.stopped.isEmpty, context.subscribers.stopped.contains(key) { return true }
        guard !context.catalog.state.pausedRules.isEmpty, let revision = context.catalog.state.revision(key) else {
            return false
        }
        return revision.keyedBus != nil && context.catalog.state.pausedRules.contains(ruleOf: revision)
    }

    /// The same, and notes the pause, so that the maximum age starts again at its end.
    func waitsForRule(_ key: UInt64) -> Bool {
        guard isRulePaused(key) else { return false }
        if let target = ruleTarget(key) { keyPauses.note(target) }
        return true
    }

    /// The deliveries that wait for the paused rules of an account, by bus.
    package func pausedDeliveries(of account: AccountID) -> [BusAddress: UInt64] {
        let state: CatalogState = context.catalog.state
        var counts: [BusAddress: UInt64] = [:]
        for key in state.index.revisions(of: account) where isRulePaused(key) {
            if let bus = state.revision(key)?.book { counts[bus, default: 0] += delivery.backlog(of: key).count }
        }
        return counts
    }

    /// The sender or the receiver of a target, if it is a suspended account of this cell.
    package func suspendedAccount(of key: UInt64) -> AccountID? {
        context.catalog.state.suspended.isEmpty ? nil : target(key).flatMap { suspendedAccount(of: $0) }
    }

    /// The account of a target's dead-letter queue, if it is suspended here, or was in its cell at the last letter.
    package func suspendedAccount(ofLettersOf key: UInt64) -> AccountID? {
        guard let target = target(key)?.target,
            let owner = target.deadLetterQueue.flatMap(RuleTarget.owner(ofQueueOrFunction:))
        else { return nil }
        let validity: Duration = context.settings.delivery.letterRetryDelay * 3
        let isReported: Bool = target.lettersSuspendedAt.map { context.clock.now - $0 < validity } ?? false
        return isReported || context.catalog.state.suspended.contains(owner) ? owner : nil
    }

    package func suspendedAccount(of kind: any TargetKind) -> AccountID? {
        let suspended: Set<AccountID> = context.catalog.state.suspended
        guard !suspended.isEmpty else { return nil }
        if suspended.contains(kind.target.account) { return kind.target.account }
        guard !type(of: kind).isExternal, let receiver = kind.target.receiver else { return nil }
        return suspended.contains(receiver) ? receiver : nil
    }
}

extension DeliveryFailure {
    package static let pauseCode: String = "PAUSED"

    /// Whether the delivery waits because somebody wants that. It is no reason for an alarm.
    package var isPause: Bool { code == Self.pauseCode }

    package static func pausedDestination(_ text: String) -> DeliveryFailure {
        DeliveryFailure(code: pauseCode, message: text, isRetryable: true, isOwn: true)
    }

    package static let pausedRule: DeliveryFailure = DeliveryFailure(
        code: "THROTTLING",
        message: RulePause.reason,
        isRetryable: true,
        isOwn: true
    ).quotingNothing
}
