import NIOCore

/// The requests that wait for a connection of a ``ConnectionPool``: a line for each caller. Callers take turns.
struct WaitingStreams {
    /// The requests of one caller; never empty.
    private final class Line {
        /// Zero for requests without a caller.
        let caller: UInt64
        var streams: CircularBuffer<ClientStream>

        init(_ caller: UInt64, _ stream: ClientStream) {
            self.caller = caller
            streams = [stream]
        }
    }

    private var lines: [UInt64: Line] = [:]
    /// The lines in the order of their turns.
    private var turns = CircularBuffer<Line>()
    /// Callers with requests that wait until one of their own has ended. Their lines have no turns.
    private var blocked: Set<UInt64> = []
    /// How many requests wait.
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    /// The caller whose turn it is.
    var nextCaller: UInt64? { turns.first?.caller }

    /// Whether other callers have turns, too.
    var hasSeveralTurns: Bool { turns.count > 1 }

    /// Adds a request. Urgent ones of a new caller are next.
    mutating func append(_ stream: ClientStream, isUrgent: Bool) {
        count += 1
        if let line = lines[stream.caller ?? 0] { return line.streams.append(stream) }
        beginLine(with: stream, isUrgent: isUrgent)
    }

    /// Removes the first request of the caller whose turn it is.
    mutating func popFirst() -> ClientStream? {
        guard let line = turns.popFirst(), let stream = line.streams.popFirst() else { return nil }
        count -= 1
        if line.streams.isEmpty { lines[line.caller] = nil } else { turns.append(line) }
        return stream
    }

    /// Makes a request the first of its caller again.
    mutating func putBack(_ stream: ClientStream) {
        count += 1
        if let line = lines[stream.caller ?? 0] { return line.streams.prepend(stream) }
        beginLine(with: stream, isUrgent: true)
    }

    /// Takes the turns of the caller whose turn it is, until ``unblock(_:isUrgent:)``.
    mutating func block() {
        if let line = turns.popFirst() { blocked.insert(line.caller) }
    }

    mutating func unblock(_ caller: UInt64, isUrgent: Bool) {
        guard !blocked.isEmpty, blocked.remove(caller) != nil, let line = lines[caller] else { return }
        enter(line, isUrgent: isUrgent)
    }

    mutating func unblockAll() {
        guard !blocked.isEmpty else { return }
        turns.append(contentsOf: blocked.sorted().compactMap { lines[$0] })
        blocked = []
    }

    private mutating func beginLine(with stream: ClientStream, isUrgent: Bool) {
        let line = Line(stream.caller ?? 0, stream)
        lines[line.caller] = line
        enter(line, isUrgent: isUrgent)
    }

    private mutating func enter(_ line: Line, isUrgent: Bool) {
        if isUrgent { turns.prepend(line) } else { turns.append(line) }
    }

    /// Removes one request.
    mutating func remove(_ stream: ClientStream) { _ = removeAll { $0 === stream } }

    /// Removes and returns the requests whose time is up, except those that may stay.
    mutating func removeExpired(_ now: UInt64, mayStay: (ClientStream) -> Bool = { _ in false }) -> [ClientStream] {
        guard lines.values.contains(where: { $0.streams.contains { $0.deadline <= now } }) else { return [] }
        return removeAll { $0.deadline <= now && !mayStay($0) }
    }

    /// Removes and returns the requests that match.
    mutating func removeAll(where matches: (ClientStream) -> Bool = { _ in true }) -> [ClientStream] {
        var removed: [ClientStream] = []
        for caller in lines.keys.sorted() {
            guard let line = lines[caller], line.streams.contains(where: matches) else { continue }
            removed += line.streams.filter(matches)
            line.streams = CircularBuffer(line.streams.filter { !matches($0) })
            if line.streams.isEmpty { lines[caller] = nil }
        }
        count -= removed.count
        turns = CircularBuffer(turns.filter { !$0.streams.isEmpty })
        blocked = blocked.filter { lines[$0] != nil }
        return removed
    }
}
