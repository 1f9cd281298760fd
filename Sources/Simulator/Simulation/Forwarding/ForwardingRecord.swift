import StorePorts

/// The events that were put into a world of cells and those that arrived, recorded outside of the cells.
struct ForwardingRecord {
    /// One event: the cell that it was put to, and its number in that cell.
    struct Event: Hashable, Comparable {
        var cell: Int
        var number: Int

        static func < (left: Event, right: Event) -> Bool {
            (left.cell, left.number) < (right.cell, right.number)
        }
    }

    /// An event with its routes.
    private struct Entry {
        var routes: [Route]
        var putAt: Int64
        var isAcknowledged = false
        /// Routes on which the event has not arrived yet.
        var open: [Route]
        /// By route: the nodes that accepted the event and when, and how many messages of it arrived.
        var marks: [Route: Marks] = [:]
    }

    /// When something happened, and the sum of the steps by which the node's clock had been set forward.
    struct NodeTime {
        /// Microseconds since the start of the world.
        var time: Int64
        /// Microseconds.
        var gained: Int64 = 0
    }

    private struct Marks {
        var takenIn: [(site: Int, time: NodeTime)] = []
        var copies = 0
    }

    private var entries: [[Entry]]
    private(set) var acknowledged = 0
    /// Acknowledged events that have not arrived on all routes.
    private(set) var open: Set<Event> = []
    /// The number of events that nodes accepted, and of their messages that arrived.
    private(set) var takenIn = 0
    private(set) var received = 0
    /// Events that a node accepted again after it may have forgotten them.
    private(set) var forgotten = 0
    /// Events that were accepted again by another node, which did not know that they had been accepted before: another
    /// node of the cell, or another cell that hosted the account.
    private(set) var repeatedAtAnotherNode = 0
    private(set) var letters = 0
    private(set) var keptLetters: Int = 0
    private(set) var refused = 0
    /// Messages that must not have arrived.
    private(set) var wrong: [String] = []
    private var messages: [Set<MessageKey>] = []

    init(cells: Int, queues: Int) {
        entries = [[Entry]](repeating: [], count: cells)
        messages = [Set<MessageKey>](repeating: [], count: queues)
    }

    mutating func put(on cell: Int, routes: [Route], at time: Int64) -> Event {
        entries[cell].append(Entry(routes: routes, putAt: time, open: routes))
        return Event(cell: cell, number: entries[cell].count - 1)
    }

    mutating func acknowledge(_ event: Event) {
        acknowledged += 1
        entries[event.cell][event.number].isAcknowledged = true
        if !entries[event.cell][event.number].open.isEmpty { open.insert(event) }
    }

    mutating func refuse() {
        refused += 1
    }

    mutating func found(_ text: String) {
        wrong.append(text)
    }

    func routes(of event: Event) -> [Route]? {
        guard entries.indices.contains(event.cell), entries[event.cell].indices.contains(event.number) else {
            return nil
        }
        return entries[event.cell][event.number].routes
    }

    func putTime(of event: Event) -> Int64 { entries[event.cell][event.number].putAt }

    /// The routes on which an event has not arrived.
    func missing(of event: Event) -> [Route] { entries[event.cell][event.number].open }

    private mutating func close(_ route: Route, of event: Event) {
        entries[event.cell][event.number].open.removeAll { $0 == route }
        if entries[event.cell][event.number].open.isEmpty { open.remove(event) }
    }

    /// Records that a node stored an event from another cell.
    ///
    /// - Parameters:
    ///   - event: the event.
    ///   - route: its route.
    ///   - site: the node.
    ///   - time: the current time.
    ///   - window: how long the node must recognise the event, in microseconds by its clock.
    ///   - mayRepeat: whether the node may not know what another node accepted.
    mutating func takeIn(
        _ event: Event,
        _ route: Route,
        at site: Int,
        _ time: NodeTime,
        window: Int64,
        mayRepeat: (_ other: Int) -> Bool
    ) {
        takenIn += 1
        let before = entries[event.cell][event.number].marks[route, default: Marks()].takenIn
        entries[event.cell][event.number].marks[route, default: Marks()].takenIn.append((site, time))
        guard let last = before.last else { return }
        let own = before.last { $0.site == site }
        if own == nil { repeatedAtAnotherNode += 1 } else { forgotten += 1 }
        if let own, time.time - own.time.time + time.gained - own.time.gained < window {
            let seconds = (time.time - own.time.time) / 1_000_000
            wrong.append("\(name(event)) was taken in by way of \(route) again after \(seconds) s")
        } else if last.site != site, !mayRepeat(last.site) {
            let seconds = (time.time - last.time.time) / 1_000_000
            wrong.append("\(name(event)) was taken in by way of \(route) by another cell after \(seconds) s")
        }
    }

    /// Records a message of an event from the queue at the end of a route.
    mutating func saw(_ event: Event, _ route: Route, in queue: Int, key: MessageKey) {
        guard messages[queue].insert(key).inserted else { return }
        received += 1
        close(route, of: event)
        entries[event.cell][event.number].marks[route, default: Marks()].copies += 1
        let marks = entries[event.cell][event.number].marks[route, default: Marks()]
        guard marks.copies > marks.takenIn.count else { return }
        let times = "\(marks.copies) times by way of \(route), but was accepted \(marks.takenIn.count) times"
        wrong.append("\(name(event)) arrived \(times)")
    }

    /// Records a dead letter of an event; true for the first time.
    mutating func sawLetter(_ event: Event, _ route: Route, in queue: Int, key: MessageKey, isKept: Bool) -> Bool {
        guard messages[queue].insert(key).inserted else { return false }
        if isKept { keptLetters += 1 } else { letters += 1 }
        close(route, of: event)
        return true
    }

    func name(_ event: Event) -> String { "event \(event.number) of cell \(event.cell)" }
}
