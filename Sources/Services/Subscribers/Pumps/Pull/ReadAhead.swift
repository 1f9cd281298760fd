import DequeModule
import Queues
import SansIO
import StorePorts

/// The events of a pull queue that are read and not received, in the order of the log.
struct ReadAhead {
    /// A receive chooses its groups among so many times the events that it wants. With more, the stored position would have many holes.
    private static let choice: Int = 8

    private(set) var events: Deque<PulledEvent> = []
    private(set) var bytes: Int = 0
    /// No delay ends later.
    private var lastDue: Timestamp = .zero

    var count: Int { events.count }
    var isEmpty: Bool { events.isEmpty }

    mutating func append(_ event: PulledEvent) {
        assert(events.last.map { $0.sequence < event.sequence } ?? true, "events are read in order")
        events.append(event)
        bytes += event.bytes
        lastDue = max(lastDue, event.dueAt)
    }

    /// When the next delay ends.
    func nextDue(after wall: Timestamp) -> Timestamp? {
        lastDue > wall ? events.lazy.map { $0.dueAt }.filter { $0 > wall }.min() : nil
    }

    /// The events for a receive, in the order of the log. As in SQS, it takes as many as possible of one group before those of the next,
    /// so that other consumers find groups too.
    func choose(_ limit: Int, where isAvailable: (PulledEvent) -> Bool) -> [PulledEvent] {
        let isOrdered: Bool = events.first?.group != nil
        var candidates: [PulledEvent] = []
        for event in events where isAvailable(event) {
            candidates.append(event)
            if candidates.count == (isOrdered ? Self.choice * limit : limit) { break }
        }
        guard isOrdered else { return Self.prefix(of: candidates, limit: limit) }
        var places: [UInt64?: Int] = [:]
        var groups: [[PulledEvent]] = []
        for event in candidates {
            let place: Int = places[event.group] ?? groups.count
            if place == groups.count {
                places[event.group] = place
                groups.append([])
            }
            groups[place].append(event)
        }
        return Self.prefix(of: groups.joined(), limit: limit).sorted { $0.sequence < $1.sequence }
    }

    private static func prefix(of events: some Sequence<PulledEvent>, limit: Int) -> [PulledEvent] {
        var chosen: [PulledEvent] = []
        var bytes: Int = 0
        for event in events {
            guard chosen.count < limit, bytes < QueueReceipt.largeBytes else { break }
            chosen.append(event)
            bytes += event.delivery.byteCount
        }
        return chosen
    }

    /// Removes events that are given in the order of the log.
    mutating func remove(_ removed: [PulledEvent]) {
        var kept: [PulledEvent] = []
        for event in removed {
            while let first = events.popFirst(), first !== event { kept.append(first) }
            bytes -= event.bytes
        }
        events.prepend(contentsOf: kept)
    }
}
