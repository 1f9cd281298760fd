import RetainedModel
import SansIO

/// The latest events that a session has carried, so that each crosses the link once for all subscribers behind it.
struct SentEvents {
    /// A subscriber that is further behind another one gets the events again.
    static let maximumBytes: Int = 8 << 20

    /// Events with the same key are compared, because one event can have several forms.
    struct Key: Hashable {
        let sequence: UInt64
        let time: Int64
        let bytes: Int

        init(_ event: RetainedEvent) {
            (sequence, time, bytes) = (event.sequence, event.time.milliseconds, event.stored.count)
        }
    }

    /// The number of the first of ``events``.
    private(set) var first: UInt64 = 0
    private var events: [RetainedEvent] = []
    private var numbers: [Key: UInt64] = [:]
    private var bytes: Int = 0

    func number(of event: RetainedEvent) -> UInt64? {
        numbers[Key(event)].flatMap { events[Int($0 - first)] == event ? $0 : nil }
    }

    /// Gives an event the next number.
    mutating func add(_ event: RetainedEvent) -> UInt64 {
        let number: UInt64 = first + UInt64(events.count)
        events.append(event)
        numbers[Key(event)] = number
        bytes += event.stored.count
        return number
    }

    /// Forgets the oldest events. It goes well below the limit, so that the rest is seldom moved.
    mutating func trim(to limit: Int) {
        guard bytes > limit else { return }
        var count: Int = 0
        while bytes > limit - limit / 4 {
            let key: Key = Key(events[count])
            if numbers[key] == first + UInt64(count) { numbers[key] = nil }
            bytes -= key.bytes
            count += 1
        }
        events.removeFirst(count)
        first += UInt64(count)
    }
}
