import Authorization
import EventModel
import Health
import Polling
import Router

/// Answers what policies and rules would do, and what became of an event.
public struct Explainer {
    let router: EventRouter
    package let pollers: PollerRegistry
    package let health: HealthMonitor
    /// Describes the remote cell that hosts an account, in lines for a person.
    let describeCell: (AccountID) -> [String]
    var context: RouterContext { router.context }
    var decider: PolicyDecider { router.decider }

    package init(
        _ router: EventRouter,
        pollers: PollerRegistry,
        health: HealthMonitor,
        describeCell: @escaping (AccountID) -> [String]
    ) {
        (self.router, self.pollers, self.describeCell) = (router, pollers, describeCell)
        self.health = health
    }
}
