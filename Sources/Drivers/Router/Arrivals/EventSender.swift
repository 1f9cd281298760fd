import Authorization
import EventModel

/// The sender of events to a bus, as policies see it.
struct EventSender {
    var subject: AccessRequest.Subject
    /// The ARN that notices show: the caller's or the rule's.
    var name: String
    /// The role that the service assumes for a rule; nil without one.
    var role: AssumedRole?
    /// Whether a rule sends the events; false for a caller.
    var isRule: Bool
    var isRoot: Bool
    /// Condition keys besides those about the event, created when a policy is asked.
    var context: () -> [(key: String, values: [String])]

    struct AssumedRole {
        var arn: String
        /// The ARN of the rule, or of the group of schedules.
        var rule: String
        var account: AccountID
        var service = ServicePrincipal.events
    }

    /// Whether the sender is the root of that account, which only a policy of the bus can refuse.
    func isRoot(of account: AccountID) -> Bool {
        guard isRoot, role == nil, case .principal(_, let own) = subject else { return false }
        return own == account
    }
}

/// The services that send events, as policies name them.
enum ServicePrincipal {
    /// Delivers for rules.
    static let events: String = "events.amazonaws.com"
    /// Delivers for schedules.
    static let scheduler: String = "scheduler.amazonaws.com"
}
