import Delivery
import EventTransform

extension RuleTarget {
    /// How large the input form makes payloads.
    package var growth: PayloadGrowth {
        // `<aws.scheduler.schedule-arn>` becomes up to seven times as long.
        if isScheduled { return PayloadGrowth(copies: 7, constant: 0) }
        let bound = input.bound
        return PayloadGrowth(
            copies: bound.copies,
            constant: usualResultBytes + bound.constant + bound.contextValues * rule.utf8.count
        )
    }
}
