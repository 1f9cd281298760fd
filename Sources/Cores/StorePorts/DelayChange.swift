import SansIO

/// A new delay for the messages of ordered groups that were never received, and how far a store has come with it.
///
/// The steps keep the order of each group wherever they stop: the oldest messages become visible first, and the newest are hidden
/// first. A repetition changes nothing.
public struct DelayChange: Sendable, Equatable {
    /// What a store does next.
    public enum Step: Sendable, Equatable {
        /// Shortens the delays that end at this time or later.
        case shorten(from: Timestamp)
        /// Lengthens the delays of the messages that were sent before this time.
        case lengthen(sentBefore: Timestamp)
    }

    /// How long after its sending a message becomes visible.
    public let delay: Duration
    /// When the delay was changed.
    public let now: Timestamp
    /// What is left to do.
    public var step: Step

    /// Creates a change that has not begun.
    public init(to delay: Duration, now: Timestamp) {
        self.delay = delay
        self.now = now
        step = .shorten(from: now + .milliseconds(1))
    }
}
