import SansIO

/// Selects the earliest events of one minute that have not been returned.
struct ForwardPass {
    var selection: LogSelection
    /// The place behind the last event that was offered.
    private(set) var end: LogPosition
    private(set) var hasBegun: Bool = false

    private let resumed: LogCursor.Pass?
    private var latest: Int64 = 0
    private var lag: Int64 = 0

    init(at place: LogPosition, resuming resumed: LogCursor.Pass?, capacity: LogSelection.Capacity) {
        selection = LogSelection(isForward: true, capacity: capacity)
        end = place
        self.resumed = resumed
    }

    func covers(_ place: LogPosition) -> Bool { place.minute == end.minute && place.index < resumed?.count ?? .max }

    /// Notes the next event, and returns whether it may belong on the page.
    mutating func wants(_ time: Timestamp, at place: LogPosition) -> Bool {
        hasBegun = true
        end = place.next
        latest = max(latest, time.milliseconds)
        lag = max(lag, latest - time.milliseconds)
        let rank: LogRank = LogRank(milliseconds: time.milliseconds, index: place.index)
        return resumed.map { $0.bound < rank } ?? true && !selection.leavesOut(rank, at: place)
    }

    /// Whether no further event of the minute can belong on the page. The first page has measured how late they can be.
    var isDecided: Bool {
        guard let resumed, let ceiling = selection.ceiling else { return false }
        return latest - resumed.lag >= ceiling.milliseconds
    }

    /// Where the events begin that did not fit; nil if all did.
    var remainder: LogCursor? {
        guard let place = selection.firstLeftOut else { return nil }
        let pass: LogCursor.Pass? = (selection.hits.last?.rank ?? resumed?.bound).map {
            LogCursor.Pass(bound: $0, count: resumed?.count ?? end.index, lag: resumed?.lag ?? lag)
        }
        return LogCursor(isForward: true, place: place, pass: pass)
    }
}
