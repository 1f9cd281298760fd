import AWSWire
import Logs

/// The `nextToken` of a page of log events: `f/` for the events behind a place or `b/` for those before it, and the place.
struct EventToken {
    let isForward: Bool
    let position: LogPosition
    /// See ``LogSearch/resumption``. It follows a semicolon.
    let resumption: LogPosition?

    init(after position: LogPosition) {
        isForward = true
        self.position = position
        resumption = nil
    }

    init(before position: LogPosition, resumption: LogPosition?) {
        isForward = false
        self.position = position
        self.resumption = resumption
    }

    init(parsing text: String) throws(AWSError) {
        isForward = text.hasPrefix("f/")
        let parts: [Substring] = text.dropFirst(2).split(separator: ";", omittingEmptySubsequences: false)
        let places: [LogPosition] = parts.compactMap { LogPosition(token: $0) }
        guard isForward || text.hasPrefix("b/"), places.count == parts.count, places.count <= (isForward ? 1 : 2),
            let first = places.first
        else { throw .foreignToken }
        position = first
        resumption = places.dropFirst().first
    }

    var text: String { (isForward ? "f/" : "b/") + position.token + (resumption.map { ";\($0.token)" } ?? "") }
}

/// The `nextToken` of FilterLogEvents: a forward ``EventToken`` and, after a tilde, the last event of a minute that is being sorted.
enum FilterToken {
    static func position(in text: String) throws(AWSError) -> SortedPosition {
        let parts: [Substring] = text.split(separator: "~", maxSplits: 1, omittingEmptySubsequences: false)
        let token: EventToken = try EventToken(parsing: String(parts[0]))
        guard token.isForward else { throw .foreignToken }
        guard parts.count == 2 else { return SortedPosition(token.position) }
        guard let position = SortedPosition(token.position, floorToken: parts[1]) else { throw .foreignToken }
        return position
    }

    static func text(of position: SortedPosition) -> String {
        EventToken(after: position.place).text + (position.floorToken.map { "~\($0)" } ?? "")
    }
}
