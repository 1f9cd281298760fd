import EventModel
import SansIO
import StorePorts

/// A page of past events.
package struct EventPage {
    var events: [ListedEvent] = []
    /// The reader's events that were looked at.
    var searched: Int = 0
    /// Nil at the end of the list.
    var cursor: EventCursor?
    /// How far back the search has come.
    var reached: Timestamp?
    private(set) var gaps: [HistoryGap] = []

    mutating func note(_ gap: HistoryGap) {
        if !gaps.contains(gap) { gaps.append(gap) }
    }

    mutating func noteGaps(of page: HistoryPage) {
        for member in page.reach.missing { note(.unreachable(member: member)) }
        if page.blocks.contains(where: \.bytes.isEmpty) { note(.damaged) }
    }

    /// The response of the inspection API. Its cursor is valid for one search.
    package func json(of search: UInt64) -> JSONObject {
        var object: JSONObject = [
            "events": .array(events.map { .object($0.json) }), "searched": .integer(searched),
            "gaps": .array(gaps.map { .object($0.json) }),
        ]
        guard let cursor else { return object }
        object["cursor"] = .string(cursor.token(for: search))
        object["reached"] = reached.map { .integer($0.milliseconds) }
        return object
    }
}
