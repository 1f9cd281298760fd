import EventModel

/// Causes that lie at later hops.
extension StoryCause {
    /// For each hop with a report: the cause as this story tells it, and the finding to pass on.
    var laterHops: [(cause: Cause, finding: Finding)] {
        var found: [(cause: Cause, finding: Finding)] = []
        for arrival in arrivals {
            if let report = arrival.report {
                let text = "The cell that hosts \(short(arrival.bus)) has taken the event in."
                found.append(cause(after: text, report.finding, at: arrival.bus))
            }
            for target in arrival.rules.flatMap(\.targets) where target.outcome == .delivered {
                guard let report = target.report, let owner = ARN(target.arn)?.account else { continue }
                let text = "The cell that hosts account \(owner) has taken the event in for \(short(target.arn))."
                found.append(cause(after: text, report.finding, at: target.arn))
            }
        }
        return found
    }

    /// Names the first hop and the one that matters, however many lie between them.
    private func cause(after opening: String, _ finding: Finding, at place: String) -> (Cause, Finding) {
        var sentences = [opening]
        if let last = finding.place { sentences.append("The event went on to \(short(last)).") }
        if finding.status == .explained { sentences.append(finding.place == nil ? "It says:" : "Its cell says:") }
        sentences.append(finding.cause.text)
        var passed = finding
        passed.place = finding.place ?? place
        return (Cause(kind: .elsewhere, text: sentences.joined(separator: " "), advice: finding.cause.advice), passed)
    }
}
