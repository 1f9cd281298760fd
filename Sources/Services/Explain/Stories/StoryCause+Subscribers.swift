extension StoryCause {
    /// A failure for which a subscriber of a retained bus has other remedies than a rule.
    func ofSubscriber(_ target: EventStory.TargetPart, _ rule: EventStory.RulePart, _ arrival: EventStory.Arrival)
        -> Cause
    {
        let text: Prose =
            "Subscriber \(rule: rule, of: arrival) could not deliver the event to \(place: target.arn): \(quote: target.message)"
        switch target.code {
        case "NO_RESOURCE":
            return Cause(kind: .targetMissing, text: text, advice: "create the target.").offeringToCreate(target)
        case "NO_PERMISSIONS":
            let advice: Prose = "allow this for the subscriber's role, in its policies and in that of the target."
            return Cause(kind: .permissionMissing, text: text, advice: advice)
        default:
            let advice: Prose =
                "try the expression with \(code: "`busbar expression test`"), and update the subscriber."
            return Cause(kind: .targetRefused, text: text, advice: advice)
        }
    }
}
