import StorePorts

/// Committed changes of a store with consecutive numbers, for ``StandbyStore/apply(_:)``.
public struct ChangeRun: Equatable, Sendable {
    /// The number of the first change.
    public var first: UInt64
    /// The changes and the ``StoreMark``s between them.
    public var changes: [[UInt8]]
    /// Whether the run ends with the last change that was acknowledged when the read began, or with a later one.
    public var isComplete: Bool

    /// The number of the last change; the one before ``first`` if there is none.
    public var last: UInt64 { first + UInt64(changes.count) - 1 }

    /// Creates a run.
    public init(first: UInt64, changes: [[UInt8]], isComplete: Bool) {
        self.first = first
        self.changes = changes
        self.isComplete = isComplete
    }
}
