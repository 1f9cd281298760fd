import EventModel
import Router
import SansIO

/// Which past events of an account a list has.
package struct EventQuery {
    package enum Outcome: String, CaseIterable {
        case delivered, waiting, deadLettered, dropped, discarded
        /// No rule with a target has matched.
        case unmatched
    }

    /// How the recorded fields of an event compare with the wanted values.
    package enum FieldVerdict {
        case matches
        case differs
        case notRecorded
    }

    package let region: String
    package var bus: BusAddress?
    /// The name of a rule.
    package var rule: String?
    /// The ID or the ARN of a target.
    package var target: String?
    package var outcome: Outcome?
    /// When the bus has taken the event in.
    package var period: Range<Timestamp> = Timestamp(milliseconds: .min)..<Timestamp.distantFuture
    /// Compares the JSON text of the recorded fields; nil for all events.
    package var fields: (([UInt8], WorkBudget) -> FieldVerdict)?
    package var limit: Int = 50

    package init(region: String) { self.region = region }

    /// Whether an event needs a certain delivery to be listed.
    var choosesDeliveries: Bool { rule != nil || target != nil || outcome != nil && outcome != .unmatched }

    /// How the wanted deliveries were given up. The history has these ends apart from the events, and for longer.
    var end: HistoryFact.End.Kind? {
        switch outcome {
        case .deadLettered: .deadLettered
        case .dropped: .dropped
        case .discarded: .discarded
        case .delivered, .waiting, .unmatched, nil: nil
        }
    }

    func chooses(_ place: HistoryFact.Place?) -> Bool {
        if let rule, place.flatMap({ BusAddress.rule(arn: $0.rule) })?.rule != rule { return false }
        return target == nil || target == place?.id || target == place?.arn
    }

    func chooses(_ delivery: ListedDelivery) -> Bool {
        chooses(delivery.place) && (outcome == nil || outcome?.rawValue == delivery.outcome.rawValue)
    }
}
