import EventModel

/// A step of an event's way, as a part of its trace.
public struct Span: Sendable, Equatable {
    /// How a step relates to others; the numbers are those of OpenTelemetry.
    public enum Kind: Int, Sendable {
        /// It happens within the node.
        case inside = 1
        /// A caller asked for it.
        case server = 2
        /// It calls something else.
        case client = 3
        /// It takes what another step has sent.
        case consumer = 5
    }

    /// A fact about a step.
    public enum Value: Sendable, Equatable {
        /// A text.
        case text(String)
        /// A number.
        case number(Int)
    }

    /// The trace, with the step that comes before.
    public var trace: TraceContext
    /// The step's own number.
    public var id: UInt64
    /// What happens.
    public var name: String
    /// How the step relates to others.
    public var kind: Kind
    /// When it began, in nanoseconds since 1970.
    public var start: Int64
    /// When it ended.
    public var end: Int64 = 0
    /// What is known about it, in order.
    public var attributes: [Attribute] = []
    /// Why it failed; nil for success.
    public var failure: String?

    /// A named fact.
    public struct Attribute: Sendable, Equatable {
        /// The name.
        public var name: String
        /// The fact.
        public var value: Value
    }

    mutating func note(_ name: String, _ text: String) {
        attributes.append(Attribute(name: name, value: .text(text)))
    }

    mutating func note(_ name: String, _ number: Int) {
        attributes.append(Attribute(name: name, value: .number(number)))
    }
}
