import SansIO
import StorePorts

/// The rows of the duplicate window in the retry queue, by owner. When there are too many, the largest owner loses rows first.
struct WindowRows {
    private struct Row {
        var pointer: ParkedRef
        var at: Timestamp
    }

    /// Oldest first, by ``WindowRecord/owner``; the empty name stands for rows of several authorities.
    private var rows: [String: [Row]] = [:]
    private(set) var count = 0

    /// Adds the youngest row.
    mutating func add(_ pointer: ParkedRef, of owner: String?, at: Timestamp) {
        rows[owner ?? "", default: []].append(Row(pointer: pointer, at: at))
        count += 1
    }

    mutating func remove(before: Timestamp) {
        for cell in rows.keys {
            let old = rows[cell]?.prefix { $0.at < before }.count ?? 0
            rows[cell]?.removeFirst(old)
            count -= old
            if rows[cell]?.isEmpty ?? true { rows[cell] = nil }
        }
    }

    /// Removes the oldest row of the cell with the most rows, within the authority with the most rows.
    mutating func removeFirstOfLargest() -> ParkedRef? {
        var authorities: [Substring: Int] = [:]
        for (cell, own) in rows { authorities[Self.authority(cell), default: 0] += own.count }
        let most = authorities.max { ($0.value, $1.key) < ($1.value, $0.key) }
        let largest = rows.filter { Self.authority($0.key) == most?.key }.max {
            ($0.value.count, $1.key) < ($1.value.count, $0.key)
        }
        guard let (cell, own) = largest, let row = own.first else { return nil }
        rows[cell]?.removeFirst()
        if own.count == 1 { rows[cell] = nil }
        count -= 1
        return row.pointer
    }

    private static func authority(_ cell: String) -> Substring { cell.prefix { $0 != "/" } }
}
