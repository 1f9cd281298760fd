import EventModel
import Queues

extension StoryCause {
    /// Adds to the cause of a failure where its kept letter is. It tells nothing of the letter's contents.
    func kept(
        _ letter: PlacedMessage,
        in queue: QueueKey,
        after failure: Cause,
        _ rule: EventStory.RulePart,
        _ arrival: EventStory.Arrival
    ) -> Cause {
        var cause: Cause = failure
        let place: Prose = "\(name: queue.name, of: letter.queue)"
        guard !letter.isGone else {
            let end: String = letter.end ?? "the letter has since expired, or was evicted or removed"
            cause.diagnosis += " The event was kept in \(prose: place), but \(end)."
            cause.guidance = cause.guidance.sentence + " Then put the event again, if it is still needed."
            return cause.offering(.sendAgain, arrival.busARN)
        }
        if let end = letter.keptUntil {
            cause.diagnosis += " The event is kept in \(prose: place) until \(EventStory.text(end))."
        } else {
            cause.diagnosis += " The event was kept in \(prose: place)."
        }
        var ruleOfBus: EventStory.RulePart?
        if case .bus? = queue.keptOrigin { ruleOfBus = rule }
        // Every account and region has a kept queue of this name.
        return cause.offeringToRedrive(letter, from: letter.queue, of: ruleOfBus, arrival)
    }
}
