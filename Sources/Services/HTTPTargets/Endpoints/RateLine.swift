import RetryControl
import Router
import SansIO

/// Starts calls in their order, and no more of them in a second than a rate allows.
final class RateLine {
    private var rate: Int
    private var pacer: Pacer
    private var waiting: [() -> Void] = []
    /// The index of the first that waits; those before it have started.
    private var first = 0
    /// Whether calls are being started, or a timer will start them. A call can end at once, and the next one is then added
    /// while it runs; a timer for each of these would add up.
    private var isBusy = false
    /// Shared by the calls that start together.
    private(set) var round: Clearance.Round = Clearance.Round()
    private let clock: any ClockPort
    private let owner: WorkOwner

    init(rate: Int, clock: any ClockPort, owner: WorkOwner) {
        self.owner = owner
        self.rate = rate
        self.clock = clock
        pacer = Pacer(rate: Double(rate), burst: Self.burst(rate), now: clock.now)
    }

    /// A tenth of a second can be made up for, so that a slow turn of the event loop does not lower the rate.
    private static func burst(_ rate: Int) -> Double { max(1, Double(rate) / 10) }

    func setRate(_ rate: Int) {
        guard rate != self.rate else { return }
        self.rate = rate
        pacer.change(rate: Double(rate), burst: Self.burst(rate), now: clock.now)
    }

    /// Takes the turn of a call that can start at once. If that is false, the call has to wait with ``start(_:)``.
    func startsNow(_ now: Timestamp) -> Bool {
        guard !isBusy, case .go = pacer.take(now: now) else { return false }
        return true
    }

    /// Starts a call now, or when it is its turn.
    func start(_ call: @escaping () -> Void) {
        guard !isBusy else { return waiting.append(call) }
        isBusy = true
        round = Clearance.Round()
        if case .go = pacer.take(now: clock.now) { call() } else { waiting.append(call) }
        startNext()
    }

    private func startNext() {
        round = Clearance.Round()
        while first < waiting.count {
            let now = clock.now
            if case .wait(let until) = pacer.take(now: now) {
                if first >= 1_024 {
                    waiting.removeFirst(first)
                    first = 0
                }
                _ = clock.schedule(after: max(.milliseconds(1), until - now), for: owner) { self.startNext() }
                return
            }
            let call = waiting[first]
            waiting[first] = {}
            first += 1
            call()
        }
        waiting = []
        first = 0
        isBusy = false
    }
}
