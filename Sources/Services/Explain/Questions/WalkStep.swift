import EventModel
import PeerProtocol

/// A place that a hypothetical event would reach, with what would happen there and the steps that would follow.
public struct WalkStep: Sendable, Equatable {
    /// The kinds of place.
    public enum Place: String, Sendable {
        /// An event bus.
        case bus
        /// A rule of the bus.
        case rule
        /// A target of the rule.
        case target
        /// The target's dead-letter queue, or its kept queue.
        case deadLetterQueue
    }

    /// What would happen.
    public enum Outcome: String, Sendable {
        /// The bus takes the event in.
        case accepted
        /// The event is answered as accepted and discarded, because there is no such bus.
        case dropped
        /// A policy or a hop rule refuses the event.
        case refused
        /// The rule's pattern matches.
        case matched
        /// The rule's pattern does not match.
        case unmatched
        /// The rule is disabled.
        case disabled
        /// The target gets the event.
        case delivered
        /// The event waits in the target's queue for another attempt.
        case waiting
        /// The target or queue does not get the event, and there is no further attempt.
        case failed
        /// The dead-letter queue gets the event.
        case kept
        /// Neither a target nor a dead-letter queue gets the event, and it is not kept.
        case lost
        /// The event goes to a remote cell, whose policies and rules this cell does not know.
        case decidedRemotely = "decidedThere"
        /// The remote cell was asked, and would let the event in.
        case acceptedRemotely = "acceptedThere"
        /// The remote cell was asked, and would refuse the event.
        case refusedRemotely = "refusedThere"
        /// The walk was too long and ended here.
        case cutOff
    }

    /// The kind of place.
    public var place: Place
    /// The place's ARN.
    public var arn: String
    /// What would happen there.
    public var outcome: Outcome
    /// Why, in lines for a person.
    public var reasons: [String]
    /// The steps that would follow.
    public var next: [WalkStep]
    var question: Question?

    /// A question to the cell that hosts a bus.
    struct Question: Sendable, Equatable {
        var entry: ForwardEntry
        var account: AccountID
        /// The steps in this cell if the remote cell refuses the event.
        var ifRefused: [WalkStep]
        /// Whether a missing bus discards the event. Otherwise, it counts as a refusal.
        var mayDiscard: Bool = true
    }

    /// Creates a step.
    public init(_ place: Place, _ arn: String, _ outcome: Outcome, reasons: [String] = [], next: [WalkStep] = []) {
        self.place = place
        self.arn = arn
        self.outcome = outcome
        self.reasons = reasons
        self.next = next
    }

    /// The tree as indented lines.
    public var lines: [String] {
        let name = place == .deadLetterQueue ? "dead-letter queue" : place.rawValue
        let own = ["\(name) \(arn): \(outcome.text)"] + reasons.map { "  . \($0)" }
        return own + next.flatMap { $0.lines.map { "    " + $0 } }
    }

    /// The tree as JSON.
    public var json: JSONValue {
        .object([
            "place": .string(place.rawValue), "arn": .string(arn), "outcome": .string(outcome.rawValue),
            "reasons": .array(reasons.map(JSONValue.string)), "next": .array(next.map(\.json)),
        ])
    }
}

extension WalkStep.Outcome {
    fileprivate var text: String {
        switch self {
        case .cutOff: "cut off"
        case .decidedRemotely: "decided there"
        case .acceptedRemotely: "accepted there"
        case .refusedRemotely: "refused there"
        default: rawValue
        }
    }
}
