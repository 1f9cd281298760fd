import Delivery
import PeerProtocol
import RuleCatalog
import SansIO

/// An ordered target whose receiver has seen a higher ``ForwardEntry/epoch`` than this store can give. That follows when a data
/// directory is put back without `busbar restore`, or when two nodes run from copies of one.
package struct OrderFence: Equatable {
    package let rule: String
    package let target: String
    fileprivate var refusals: Int = 0
    fileprivate var latest: Timestamp = .zero
}

extension DeliveryFailure {
    /// It counts as a failure of the link, so that the circuit breaker lets only probes through, and no retry is used up.
    fileprivate static var fenced: DeliveryFailure {
        var failure: DeliveryFailure = DeliveryFailure(
            code: "CONNECTION_FAILURE",
            message: "The other cell has had later events of this ordered rule from another copy of this store.",
            isRetryable: true,
            retryWithin: .seconds(10)
        )
        failure.isOfLink = true
        return failure
    }
}

extension RouterContext {
    /// Several times the longest wait between two probes.
    private static let fenceMemory: Duration = .seconds(60)
    /// One refusal may be that of an attempt which was under way when its target was prepared again.
    private static let refusalsOfFence: Int = 3

    /// What it means that a receiver responds `resend` to an entry of an ordered target.
    ///
    /// `isFirst` says whether the entry has its event, and names no predecessor.
    func failure(ofResent entry: ForwardEntry, isFirst: Bool, to target: RuleTarget) -> DeliveryFailure {
        guard isFirst, entry.epoch != 0, entry.epoch == target.epoch else { return .outOfOrder }
        let now: Timestamp = clock.now
        let key: UInt64 = entry.id.target
        if orderFences[key].map({ now - $0.latest > Self.fenceMemory }) ?? true {
            orderFences = orderFences.filter { now - $0.value.latest <= Self.fenceMemory }
            orderFences[key] = OrderFence(rule: target.rule, target: target.revision.target.arn)
        }
        orderFences[key]?.refusals += 1
        orderFences[key]?.latest = now
        return .fenced
    }

    /// The targets that have been refused repeatedly and lately, by their keys in ascending order.
    func fencedTargets(where isWaiting: (UInt64) -> Bool) -> [OrderFence] {
        orderFences.sorted { $0.key < $1.key }.filter { key, fence in
            fence.refusals >= Self.refusalsOfFence && clock.now - fence.latest <= Self.fenceMemory && isWaiting(key)
        }.map(\.value)
    }
}
