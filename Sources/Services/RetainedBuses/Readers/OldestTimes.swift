import BusFeeds
import EventModel
import RetainedModel
import SansIO

/// Finds out when a bus took the event at a subscriber's position.
///
/// Each account asks the store for one time at once, beside its reads of events. A subscriber reads nothing while it waits for a
/// status, so a time that takes long is left for its next one.
final class OldestTimes {
    static let patience: Duration = .milliseconds(500)

    private let clock: any ClockPort
    private var lines: [AccountID: SerialChanges] = [:]
    /// The subscribers that wait in a line, with the position that they have last asked about and who wants the result.
    private var waiting: [FeedLink: (position: BusPosition, log: BusLog, answer: (Timestamp?) -> Void)] = [:]

    init(_ clock: any ClockPort) { self.clock = clock }

    /// The time is nil at the head, and while the store is slow or fails.
    func find(at position: BusPosition, for reader: Reader, in log: BusLog, then: @escaping (Timestamp?) -> Void) {
        if recall(position, for: reader, in: log, then) { return }
        var open: ((Timestamp?) -> Void)? = then
        let timer: TimerToken = clock.schedule(after: Self.patience, for: reader.payer) { open.take()?(nil) }
        let answer: (Timestamp?) -> Void = { [clock] time in
            guard let then = open.take() else { return }
            clock.cancel(timer)
            then(time)
        }
        if let former = waiting.updateValue((position, log, answer), forKey: reader.link) {
            // One look serves both requests.
            guard former.position == position else { return }
            waiting[reader.link]?.answer = { time in for answer in [former.answer, answer] { answer(time) } }
            return
        }
        let account: AccountID = reader.link.subscriber.account
        let line: SerialChanges = lines[account] ?? SerialChanges()
        lines[account] = line
        line.run { [weak self] end in
            self?.look(for: reader) { [weak self] in
                if line.waitingCount == 0 { self?.lines[account] = nil }
                end {}
            }
        }
    }

    /// Returns whether it has answered from memory.
    private func recall(_ position: BusPosition, for reader: Reader, in log: BusLog, _ answer: (Timestamp?) -> Void)
        -> Bool
    {
        if let events = log.inMemory(from: position.next) {
            reader.oldest = events.first.map { (position, $0.time) }
        } else if reader.oldest?.position != position {
            return false
        }
        answer(reader.oldest?.time)
        return true
    }

    private func look(for reader: Reader, then release: @escaping () -> Void) {
        guard let (position, log, answer) = waiting.removeValue(forKey: reader.link),
            !recall(position, for: reader, in: log, answer)
        else { return release() }
        log.read(from: position.next, bytes: 1, for: reader.link.subscriber.account) { result in
            defer { release() }
            // The request has taken effect, and a key or a store that fails hides only the time.
            guard case .success(let page) = result, let time = page.events.first?.time else { return answer(nil) }
            reader.oldest = (position, time)
            answer(time)
        }
    }
}
