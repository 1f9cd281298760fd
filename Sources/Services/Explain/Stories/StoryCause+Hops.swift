import EventModel

/// Causes that lie at later hops.
extension StoryCause {
    /// For each hop with a report: the cause as this story tells it, and the finding to pass on.
    var laterHops: [(cause: Cause, finding: Finding)] {
        var found: [(cause: Cause, finding: Finding)] = []
        for arrival in arrivals {
            if let report = arrival.report {
                let text: Prose = "The cell that hosts \(place: arrival.bus) has taken the event in."
                found.append(cause(after: text, report.finding, at: arrival.bus))
            }
            for target in arrival.rules.flatMap(\.targets) where target.outcome == .delivered {
                guard let report = target.report, let owner = ARN(target.arn)?.account else { continue }
                let text: Prose =
                    "The cell that hosts account \(name: owner) has taken the event in for \(place: target.arn)."
                found.append(cause(after: text, report.finding, at: target.arn))
            }
        }
        return found
    }

    /// Names the first hop and the one that matters, however many lie between them.
    private func cause(after opening: Prose, _ finding: Finding, at place: String) -> (Cause, Finding) {
        var text: Prose = opening
        if let last = finding.place { text += " The event went on to \(place: last)." }
        if finding.status == .explained { text += finding.place == nil ? " It says:" : " Its cell says:" }
        text += " " + finding.cause.diagnosis
        var passed = finding
        passed.place = finding.place ?? place
        return (Cause(kind: .elsewhere, text: text, advice: finding.cause.guidance), passed)
    }
}
