import SansIO

/// The values that a template can use in addition to the event (spec: patterns §4.4).
public struct TransformContext: Sendable, Hashable {
    /// `<aws.events.rule-arn>`
    public var ruleARN: String
    /// `<aws.events.rule-name>`
    public var ruleName: String
    /// When the event was accepted: `<aws.events.event.ingestion-time>`
    public var ingestionTime: Timestamp

    /// Creates a context.
    public init(ruleARN: String, ruleName: String, ingestionTime: Timestamp) {
        self.ruleARN = ruleARN
        self.ruleName = ruleName
        self.ingestionTime = ingestionTime
    }
}

/// The result of transforming an event for a target.
public enum TransformOutcome: Sendable, Equatable {
    /// What to send.
    case payload([UInt8])
    /// The text is not valid JSON, or exceeds the limit. The target is not invoked, and there is no retry. The dead-letter
    /// queue gets `INVALID_JSON` with this text (spec: patterns §4.5). A text beyond the limit is cut.
    case invalid(text: [UInt8])
    /// The text is empty. The event is neither delivered nor dead-lettered (spec: patterns §4.2, §4.5).
    case nothing
    /// The budget has run out. The delivery fails without a retry.
    case tooCostly
}
