import EventModel
import SansIO

/// Gives a pump its turns.
final class PumpAlarm {
    weak var pump: SubscriberPump?
    private let clock: SteadyClock
    private let account: AccountID
    private var isPoked: Bool = false
    private var timer: (token: TimerToken, due: Timestamp)?

    init(_ clock: SteadyClock, account: AccountID) {
        self.clock = clock
        self.account = account
    }

    /// Lets the pump advance on a later turn.
    func poke() {
        guard !isPoked, let pump else { return }
        isPoked = true
        clock.yield(for: .account(account), as: "subscribers") { [self] in
            isPoked = false
            pump.advance()
        }
    }

    /// Lets the pump advance at a time, or earlier. It then has to ask again.
    func wake(at time: Timestamp) {
        if let timer {
            guard time < timer.due else { return }
            clock.cancel(timer.token)
        }
        let token: TimerToken = clock.schedule(after: max(.zero, time - clock.now), for: .account(account)) {
            [weak self] in
            self?.timer = nil
            self?.pump?.advance()
        }
        timer = (token, time)
    }
}
