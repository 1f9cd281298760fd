import Polling

extension MetricsPage {
    /// The totals of all mappings and pipes. CloudWatch has the figures of each one.
    mutating func add(_ pollers: PollerRegistry) {
        let kinds = PollerDefinition.Kind.allCases
        family("busbar_pollers")
        for kind in kinds {
            let counts = pollers.states(of: kind)
            for state in QueuePoller.State.allCases {
                sample("busbar_pollers", [("kind", kind.rawValue), ("state", state.rawValue)], counts[state] ?? 0)
            }
        }
        family("busbar_poller_messages_total")
        for kind in kinds {
            let sum = pollers.totals(of: kind)
            for (outcome, count) in [("succeeded", sum.succeeded), ("failed", sum.failed), ("filtered", sum.filtered)] {
                sample("busbar_poller_messages_total", [("kind", kind.rawValue), ("outcome", outcome)], count)
            }
        }
        family("busbar_poller_source_errors_total")
        for kind in kinds {
            let count = pollers.totals(of: kind).sourceErrors
            sample("busbar_poller_source_errors_total", [("kind", kind.rawValue)], count)
        }
    }
}
