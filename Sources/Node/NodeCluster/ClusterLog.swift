import EventModel
import Logging
import Membership
import SansIO

/// The latest events of members, for the log and for `busbar cluster watch`.
package final class ClusterLog {
    private struct Entry {
        var number: Int
        var time: Timestamp
        var kind: String
        var text: String
    }

    private let log: Logger
    private var entries: [Entry] = []
    private var next = 1
    /// The most entries; older ones are removed, even if no client has read them.
    static let maximumEntries = 1_000

    init(log: Logger) {
        self.log = log
    }

    func write(_ event: MembershipEvent, now: Timestamp) {
        // Other events tell that a node is suspected or describes itself anew. Its accounts are where they were.
        if case .directory(let change) = event, change.hosted.isEmpty, change.withdrawn.isEmpty { return }
        if entries.count >= Self.maximumEntries { entries.removeFirst(entries.count / 2) }
        entries.append(Entry(number: next, time: now, kind: event.kind, text: event.text))
        next += 1
        let metadata: Logger.Metadata = ["event": "\(event.kind)", "what": "\(event.text)"]
        switch event {
        case .alarm, .ejected: log.error("the cluster raises an alarm", metadata: metadata)
        case .died: log.warning("the cluster has changed", metadata: metadata)
        case .joined, .left, .leaveCompleted: log.notice("the cluster has changed", metadata: metadata)
        case .suspected, .recovered, .changed, .directory: log.info("the cluster has changed", metadata: metadata)
        }
    }

    /// The entries after a number, and the number for the next request.
    package func events(after number: Int) -> ChangesView {
        let found = entries.filter { $0.number > number }.map {
            ChangesView.Event(
                number: $0.number,
                time: CivilTime($0.time).iso8601Milliseconds,
                kind: $0.kind,
                text: $0.text
            )
        }
        return ChangesView(last: next - 1, events: found)
    }
}
