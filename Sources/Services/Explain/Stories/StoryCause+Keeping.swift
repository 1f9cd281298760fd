import EventModel
import Queues

extension StoryCause {
    /// The event has expired in a queue. `failure` has brought it there, if that is a dead-letter queue.
    func expired(_ message: PlacedMessage, to kept: String, after failure: Cause? = nil) -> Cause {
        let text: Prose =
            "The event has expired in \(place: message.queue), and is kept in \(name: ARN(kept)?.resource ?? kept, of: kept)."
        let advice: Prose = "put it back into the queue: \(command: "busbar dlq redrive \(kept)")"
        guard var cause = failure else { return Cause(kind: .inQueue, text: text, advice: advice) }
        cause.diagnosis += " \(prose: text)"
        cause.guidance = cause.guidance.sentence + " Then \(prose: advice)"
        return cause
    }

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
        } else if letter.isThere == true {
            cause.diagnosis += " The event is kept in \(prose: place)."
        } else {
            cause.diagnosis += " The event was kept in \(prose: place)."
        }
        var ruleOfBus: EventStory.RulePart?
        if case .bus? = queue.keptOrigin { ruleOfBus = rule }
        return cause.offeringToRedrive(letter, of: ruleOfBus, arrival)
    }
}
