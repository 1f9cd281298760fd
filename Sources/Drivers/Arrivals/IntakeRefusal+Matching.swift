import EventModel
import SansIO

extension IntakeRefusal {
    /// The reason for ``tooComplex``.
    package static let complexityReason: String =
        WorkBudget.excess("Matching the event against the rules of the bus")
        + ". Use shorter arrays, or fewer ranges, wildcards and $or in the patterns."

    /// Why the matcher has no result for an event: it fails on a JSON object only when it runs out of steps.
    package init(unmatchable event: ArrivingEvent) {
        var reader = JSONReader(event.bytes, from: event.start)
        do throws(JSONError) {
            let isObject = try reader.next().kind == .objectStart
            while try reader.next().kind != .end {}
            self = isObject ? .tooComplex : .unreadable
        } catch {
            self = .unreadable
        }
    }
}
