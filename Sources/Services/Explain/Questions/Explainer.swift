import Authorization
import EventModel
import Polling
import Router

/// Answers what policies and rules would do, and what became of an event.
public struct Explainer {
    let router: EventRouter
    package let pollers: PollerRegistry
    /// Describes the remote cell that hosts an account, in lines for a person.
    let describeCell: (AccountID) -> [String]
    var context: RouterContext { router.context }
    var decider: PolicyDecider { router.decider }

    package init(_ router: EventRouter, pollers: PollerRegistry, describeCell: @escaping (AccountID) -> [String]) {
        (self.router, self.pollers, self.describeCell) = (router, pollers, describeCell)
    }
}
