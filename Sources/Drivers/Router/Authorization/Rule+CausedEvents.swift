import Authorization
import EventModel
import EventPattern
import RuleCatalog
import SansIO

extension Rule {
    /// The events of a rule's schedule, and those that its pattern can match.
    package func causedEvents(work: WorkBudget) -> [CausedEvents] {
        var events: [CausedEvents] = []
        if schedule?.isEmpty == false {
            events.append(CausedEvents(sources: ["aws.events"], detailTypes: ["Scheduled Event"], isFromRule: true))
        }
        guard let pattern, !pattern.isEmpty else { return events }
        do throws(PatternError) {
            let parsed: Pattern = try Pattern.parse(pattern, mode: .stored, work: work)
            let sources: [String] = parsed.literalStrings(at: "source")
            let detailTypes: [String] = parsed.literalStrings(at: "detail-type")
            return events + [CausedEvents(sources: sources, detailTypes: detailTypes, isFromRule: true)]
        } catch {
            // Nothing is known about the events, so every Deny may cover one.
            return events + [CausedEvents(isFromRule: true)]
        }
    }
}
