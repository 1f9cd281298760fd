import Consensus
import SansIO
import StorePorts

/// Looks for the first mark in a log, a piece at a time.
package struct MarkSearch {
    package private(set) var mark: StoreMark?
    private var next: UInt64

    private static let pieceBytes = 1 << 20

    package init(from index: UInt64) { next = index }

    /// Reads the next piece. Returns false once there is nothing more to read.
    package mutating func goOn(in log: CellLog) throws(LogError) -> Bool {
        guard mark == nil else { return false }
        let entries = try log.entries(from: next, bytes: Self.pieceBytes)
        next += UInt64(entries.count)
        mark = entries.lazy.filter { $0.kind == .change }.compactMap { StoreMark($0.data) }.first
        return mark == nil && !entries.isEmpty
    }
}

/// Since when the log of a running member reaches.
struct LogReach {
    /// The time of the first mark; nil while none is found.
    private(set) var since: Timestamp?
    private var firstIndex: UInt64 = 0
    private var search = MarkSearch(from: 0)

    /// Looks for the first mark again if the log has become shorter. One call reads little.
    mutating func look(at log: CellLog) {
        if log.firstIndex != firstIndex {
            firstIndex = log.firstIndex
            search = MarkSearch(from: firstIndex)
        }
        _ = try? search.goOn(in: log)
        since = search.mark?.time ?? since
    }
}
