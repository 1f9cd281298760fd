import SansIO

protocol TimedRow {
    var time: Timestamp { get }
}

/// Rows by key and, in a second order, by time.
struct RowsByTime<Key: Comparable, Row: TimedRow> {
    /// A position in the order of time; rows with the same time are in the order of their keys.
    private struct Place: Comparable {
        var time: Timestamp
        var key: Key

        static func < (left: Place, right: Place) -> Bool {
            left.time != right.time ? left.time < right.time : left.key < right.key
        }
    }

    private(set) var rows = OrderedMap<Key, Row>()
    private var order = OrderedMap<Place, Void>()

    var count: Int { rows.count }

    var earliestTime: Timestamp? { order.firstKey?.time }

    func earliestTime(after time: Timestamp) -> Timestamp? {
        order.firstKey { $0.time > time }?.time
    }

    subscript(key: Key) -> Row? { rows[key] }

    /// Sets a row and returns the former one; nil removes the row.
    @discardableResult
    mutating func set(_ row: Row?, for key: Key) -> Row? {
        let before = rows.set(row, for: key)
        guard before?.time != row?.time else { return before }
        if let before { order.set(nil, for: Place(time: before.time, key: key)) }
        if let row { order.set((), for: Place(time: row.time, key: key)) }
        return before
    }

    /// The rows with the earliest times from `start` to `limit`.
    func earliest(_ count: Int, from start: Timestamp? = nil, firstKey: Key? = nil, until limit: Timestamp) -> [(
        key: Key, value: Row
    )] {
        let isBeyond = { (place: Place) in start.map { place >= Place(time: $0, key: firstKey ?? place.key) } ?? true }
        return order.first(count, beyond: isBeyond) { place, _ in place.time <= limit }.compactMap { place, _ in
            rows[place.key].map { (place.key, $0) }
        }
    }
}
