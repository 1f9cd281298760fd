import Metrics
import Router
import SansIO

/// What the pollers of a node have in common.
final class PollerEnvironment {
    let clock: any ClockPort
    let side: any SidePort
    /// The messages that are filtered on ``side``: one at a time, and accounts take turns.
    let costlyMessages: SerialChanges = SerialChanges()
    let tallies: Tallies
    var generator: SeededGenerator
    var notice: (ServiceNotice) -> Void = { _ in }
    weak var observer: (any PollerObserver)?
    /// They include pollers that were removed.
    var totals: [PollerDefinition.Kind: PollerCounts] = [:]

    init(clock: any ClockPort, side: any SidePort, tallies: Tallies, seed: UInt64) {
        (self.clock, self.side) = (clock, side)
        self.tallies = tallies
        generator = SeededGenerator(seed: seed)
    }
}

/// Counts of messages since the node began to serve. A message counts once for each time that it is received.
package struct PollerCounts: Equatable {
    package var received: Int = 0
    package var filtered: Int = 0
    package var succeeded: Int = 0
    package var failed: Int = 0
    /// Calls to the queue that failed.
    package var sourceErrors: Int = 0
}
