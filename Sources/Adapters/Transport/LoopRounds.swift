import NIOPosix
import Synchronization

/// Counts the rounds of event loops, so that an ``EventLoopClock`` knows when its loop has read from its sockets. Give one to the
/// group of the loop.
///
/// In each round, a loop reads from the sockets that are ready. Then it runs everything that is due, also what becomes due
/// meanwhile.
public struct LoopRounds: NIOEventLoopMetricsDelegate {
    private final class Count: Sendable {
        let value = Atomic<UInt64>(0)
    }

    private static let counts = ThreadSpecificVariable<Count>()

    /// How many rounds of the calling thread's loop have ended; nil in the first one, and for a loop whose rounds are not counted.
    static var ended: UInt64? { counts.currentValue?.value.load(ordering: .relaxed) }

    /// Creates a counter.
    public init() {}

    /// Called by the loop at the end of each round.
    public func processedTick(info: NIOEventLoopTickInfo) {
        if let count = Self.counts.currentValue {
            count.value.wrappingAdd(1, ordering: .relaxed)
        } else {
            Self.counts.currentValue = Count()
        }
    }
}
