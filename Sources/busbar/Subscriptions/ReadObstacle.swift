import EventModel

/// What keeps the events of a subscription from its queue.
struct ReadObstacle {
    enum Kind {
        /// It is likely to end by itself.
        case passing
        /// It ends when somebody changes a policy, a key or the queue.
        case refusal
        case pause
        case final
    }

    let kind: Kind
    let failure: AdvisedFailure

    init?(_ report: SubscriptionReport, named name: String) {
        let progress = SubscriberProgress(report.fields)
        let subject: String = "The subscription \(name)"
        let reason: String =
            report.fields["wait"]?.object?["message"]?.string ?? report.fields["reason"]?.string ?? report.verdict
        switch progress.state ?? report.verdict {
        case "revoked":
            kind = .final
            failure = AdvisedFailure("\(subject) was revoked by the owner of its bus, and gets no more events.")
        case "paused":
            kind = .pause
            failure = AdvisedFailure("\(subject) is paused. `busbar subscription resume \(name)` ends that.")
        case "waiting", "failing", "withdrawn", "void", "unbound", "guardrail", "disabled", "unfinished":
            let isPassing: Bool =
                progress.cause == "owner" || progress.cause == "account" || progress.cause == "storage"
            kind = progress.cause == "bus" ? .final : isPassing ? .passing : .refusal
            failure = AdvisedFailure("\(subject) gets no events: \(reason)")
        default: return nil
        }
    }
}
