import Delivery
import EventModel
import KeyManagement

/// A target's permission to begin deliveries that wait in memory after their dispatch, such as for a rate or a worker.
///
/// Once it has failed to hold, it stays revoked. Its deliveries then end with ``DeliveryFailure/withdrawn``, so that their next
/// dispatch decides whether they wait, fail or are sent.
package final class Clearance {
    /// Stands for one stretch of code that begins waiting deliveries. Nothing changes during it, so policies are asked only once.
    package final class Round {
        package init() {}
    }

    package private(set) var isRevoked: Bool = false
    private let isAllowed: () -> Bool
    private var passed: Round?

    /// For work without a target in this cell's catalog: a delivery of another cell, a call, or the batch of a mapping.
    package init(isAllowed: @escaping () -> Bool) { self.isAllowed = isAllowed }

    /// `isAllowed` repeats the checks of the kind itself, and must not keep it alive. Accounts and keys are checked here.
    package init(of kind: any TargetKind, dispatcher: TargetDispatcher?, isAllowed: @escaping () -> Bool) {
        self.isAllowed = { [weak kind, weak dispatcher] in
            guard let kind, let dispatcher else { return false }
            return Clearance.isRunning(kind, in: dispatcher) && isAllowed()
        }
    }

    /// Whether a waiting delivery may begin now.
    package func holds(in round: Round = Round()) -> Bool {
        guard !isRevoked, passed !== round else { return !isRevoked }
        isRevoked = !isAllowed()
        passed = round
        return !isRevoked
    }

    private static func isRunning(_ kind: any TargetKind, in dispatcher: TargetDispatcher) -> Bool {
        !dispatcher.context.isPaused(kind.target.account) && dispatcher.standstill(of: kind) == nil
            && dispatcher.keyFault(of: kind) == nil
    }
}

extension DeliveryFailure {
    /// The ``Clearance`` of the delivery was revoked before it began. It uses up no attempt.
    package static let withdrawn: DeliveryFailure = DeliveryFailure(
        code: "THROTTLING",
        message: "The target or a permission has changed while the event waited, so it is checked again.",
        isRetryable: true,
        isOwn: true
    )
}
