/// A queue of events, first in, first out.
///
/// An event with a request is large, so the queue moves it in and out instead of copying it. Invariant: exactly the places
/// of `memory` from `first` up to `end` are initialised.
final class EventQueue {
    private var memory: UnsafeMutablePointer<HTTP2Event>
    private var capacity = 16
    private var first = 0
    private var end = 0

    /// The capacity that an empty queue keeps. It frees the rest, so that an idle connection does not hold a burst's memory.
    private static let keptCapacity = 64

    init() {
        memory = .allocate(capacity: capacity)
    }

    deinit {
        (memory + first).deinitialize(count: end - first)
        memory.deallocate()
    }

    /// Adds an event.
    func append(_ event: consuming HTTP2Event) {
        if end == capacity { move(to: capacity * 2) }
        (memory + end).initialize(to: event)
        end += 1
    }

    /// Takes the first event, or nil when there is none.
    func next() -> HTTP2Event? {
        guard first < end else {
            first = 0
            end = 0
            if capacity > Self.keptCapacity { move(to: Self.keptCapacity) }
            return nil
        }
        first += 1
        return (memory + first - 1).move()
    }

    private func move(to capacity: Int) {
        let other = UnsafeMutablePointer<HTTP2Event>.allocate(capacity: capacity)
        other.moveInitialize(from: memory + first, count: end - first)
        memory.deallocate()
        memory = other
        self.capacity = capacity
        end -= first
        first = 0
    }
}
