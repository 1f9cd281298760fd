import Router

/// Finds the hops at which a chain of ordered rules loses its order.
package enum OrderCheck {
    private static let maximumFindings: Int = 100

    package static func findings(_ router: EventRouter) -> [Finding] {
        let idle = router.catalog.state.rulesWithIdleOrder.prefix(maximumFindings).map { rule in
            let problem = "it is not ordered, because its tag \(Rule.orderTag) was set before the upgrade"
            return Finding(.warning, "order", rule, problem, remedy: "Set the tag again: aws events tag-resource.")
        }
        return idle + router.targets.orderFences.prefix(maximumFindings).map(finding)
            + router.targets.orderBreaks.prefix(maximumFindings).map { one in
                guard let sender = one.sender else {
                    let problem =
                        "it is ordered, but its target \(one.target) is a standard queue, which keeps no order"
                    return Finding(.warning, "order", one.rule, problem, remedy: "Give the rule a FIFO queue.")
                }
                let problem =
                    "it gets events from the ordered rule \(sender), but sends them to \(one.target) in no order"
                let remedy =
                    "Tag the rule with \(Rule.orderTag) and the same field, or with the value \(Rule.unordered) if it needs no order."
                return Finding(.warning, "order", one.rule, problem, remedy: remedy)
            }
    }

    private static func finding(of fence: OrderFence) -> Finding {
        let problem: String =
            "its events wait, because the cell of \(fence.target) has had later ones from another copy of this store"
        let remedy: String =
            "Stop any other node that runs from a copy of this data. Then restart the leader of the receiving cell, "
            + "or make a backup here and put it in place with `busbar restore`."
        return Finding(.error, "order", fence.rule, problem, remedy: remedy)
    }
}
