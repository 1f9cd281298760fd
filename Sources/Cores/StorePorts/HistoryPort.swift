import SansIO

/// What a node remembers of events for some time, so that it can explain what became of them.
///
/// It is no part of the promises of the ``StorePort``: a crash may lose the last second of it, and a full disk all that comes.
public protocol HistoryPort: AnyObject {
    /// Takes facts, and returns at once. They are dropped if the disk is full or too slow.
    func add(_ block: [UInt8], to part: HistoryPart)

    /// Finds the blocks that may have facts on one of the keys, oldest first.
    ///
    /// Older blocks of this node are left out once the newer ones fill the reservation.
    func find(
        _ keys: Set<UInt32>,
        in part: HistoryPart,
        within reservation: ReadReservation,
        completion: @escaping (HistoryFindings) -> Void
    )

    /// Reads blocks of all nodes, the newest first.
    func read(_ scan: HistoryScan, within reservation: ReadReservation, completion: @escaping (HistoryPage) -> Void)
}

/// The parts of a history, which grow old in different ways.
public enum HistoryPart: Int, Sendable, CaseIterable {
    /// Every event, as long as there is room.
    case events
    /// What went wrong, for 14 days.
    case troubles
}

/// What a search in a history finds.
public struct HistoryFindings: Sendable {
    /// The blocks as they were added, oldest first.
    public var blocks: [[UInt8]] = []
    /// When the oldest facts were written, in milliseconds of the wall clock; nil for an empty history.
    public var since: Int64?
    /// Whether older facts were removed to make room.
    public var isTrimmed = false
    /// Blocks that were there and cannot be read.
    public var damaged = 0
    /// Whether there were more blocks than are read for one question.
    public var isCut = false
    /// The nodes that did not answer, although they may have blocks.
    public var missing: [String] = []

    /// Nothing.
    public init() {}

    /// Adds the reach of another node's history. Each has the time in which its node was active. One that has removed nothing lacks
    /// nothing, so only the others limit how far back both have everything.
    public mutating func addReach(of other: HistoryFindings) {
        guard let theirs = other.since else { return }
        if let own = since, isTrimmed == other.isTrimmed {
            since = isTrimmed ? max(own, theirs) : min(own, theirs)
        } else if since == nil || other.isTrimmed {
            since = theirs
        }
        isTrimmed = isTrimmed || other.isTrimmed
    }
}
