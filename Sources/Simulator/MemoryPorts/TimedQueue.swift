import SansIO

/// Events in the order of their times; events of the same time are in the order in which they were added.
///
/// A heap orders small entries, and the events stay in place in a table. Adding and taking cost O(log n), cancelling O(1): a
/// cancelled entry stays until its time, or until most of the heap is cancelled.
public struct TimedQueue<Event> {
    private var slots: TimedSlots = TimedSlots()
    private var events: [Event?] = []

    /// Creates an empty queue.
    public init() {}

    /// The number of waiting events.
    public var count: Int { slots.count }

    /// Adds an event and returns the token for ``cancel(_:)``.
    @discardableResult
    public mutating func add(_ event: Event, at time: Int64) -> TimerToken {
        let token: TimerToken = slots.add(at: time)
        let slot: Int = TimedSlots.slot(of: token)
        if slot == events.count { events.append(event) } else { events[slot] = event }
        return token
    }

    /// Removes a waiting event; false when there is none for the token.
    @discardableResult
    public mutating func cancel(_ token: TimerToken) -> Bool {
        guard slots.cancel(token) else { return false }
        events[TimedSlots.slot(of: token)] = nil
        return true
    }

    /// Takes the earliest event, unless its time is after `limit`.
    public mutating func take(until limit: Int64) -> (time: Int64, token: TimerToken, event: Event)? {
        guard let due = slots.take(until: limit) else { return nil }
        guard let event = events[TimedSlots.slot(of: due.token)].take() else {
            preconditionFailure("a waiting slot has no event")
        }
        return (due.time, due.token, event)
    }

    /// Removes all events and makes all earlier tokens invalid.
    public mutating func removeAll() {
        slots.removeAll()
        events = [Event?](repeating: nil, count: events.count)
    }
}
