import Foundation
import StackCalls

/// Real time. It goes on while the machine is suspended, as a lease on the node does.
final class SystemBlockingClock: BlockingClock {
    private let start: ContinuousClock.Instant = ContinuousClock.now

    var elapsed: Duration { ContinuousClock.now - start }

    func pause(for duration: Duration) { Thread.sleep(forTimeInterval: duration / .seconds(1)) }
}
