/// What one evaluation may use. All of it is counted, so the same expression and input always end in the same way.
public struct ExpressionLimits: Hashable, Sendable {
    /// The most steps. A step is one operation, or the reading or writing of a few dozen bytes.
    public var steps: Int
    /// The most bytes for all values, including those that are no longer needed.
    public var memoryBytes: Int
    /// The most bytes of the result.
    public var resultBytes: Int

    /// Creates limits.
    public init(steps: Int, memoryBytes: Int, resultBytes: Int = 10 << 20) {
        self.steps = steps
        self.memoryBytes = memoryBytes
        self.resultBytes = resultBytes
    }

    /// The budget of an evaluation that other work waits for: well under a millisecond.
    public static let onShard = ExpressionLimits(steps: 20_000, memoryBytes: 2 << 20)
    /// AWS's limits: about one second, and a result of 10 MiB.
    public static let maximum = ExpressionLimits(steps: 30_000_000, memoryBytes: 128 << 20)

    /// How deeply operations and values may nest. A call of a function takes three or four levels, so this allows AWS's 100 calls.
    public static let depth: Int = 400
}
