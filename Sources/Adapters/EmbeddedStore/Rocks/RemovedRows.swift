/// Rows that were removed from RocksDB but may still be in its files: their number, and the keys between which they were.
///
/// The first word of a key is the queue or the target that owns the row, so each owner has a span of its own. Spans only say
/// where it is worth looking. They may contain rows that exist, and rows that never reached a file.
struct RemovedRows {
    /// The rows of one owner in one family.
    struct Place: Hashable {
        var family: RowFamily
        var owner: UInt64
    }

    struct Span: Equatable {
        var rows: UInt64 = 0
        var first = RowKey(.max, .max, .max, .max)
        var last = RowKey(0)

        mutating func join(_ other: Span) {
            rows += other.rows
            first = min(first, other.first)
            last = max(last, other.last)
        }
    }

    /// The number of spans above which those of a family become one, so that many owners need little memory.
    private static let limit = 1 << 14

    /// The span that was extended last, for each family. Most removals continue it, and then need no look-up.
    private var current = RowFamily.allCases.map { (place: Place(family: $0, owner: 0), span: Span()) }
    private var others: [Place: Span] = [:]

    private(set) var isEmpty = true

    /// Counts a removed row.
    mutating func add(_ family: RowFamily, _ key: RowKey) {
        add(family, Span(rows: 1, first: key, last: key))
    }

    /// Counts removed rows.
    mutating func add(_ family: RowFamily, _ span: Span) {
        isEmpty = false
        let owner = span.first.owner
        let index = family.rawValue
        if current[index].place.owner != owner {
            store(current[index])
            current[index] = (Place(family: family, owner: owner), Span())
        }
        current[index].span.join(span)
    }

    mutating func add(_ other: RemovedRows) {
        for entry in other.current where entry.span.rows > 0 { add(entry.place.family, entry.span) }
        for (place, span) in other.others { add(place.family, span) }
    }

    private mutating func store(_ entry: (place: Place, span: Span)) {
        guard entry.span.rows > 0 else { return }
        others[entry.place, default: Span()].join(entry.span)
        if others.count > Self.limit { joinOwners() }
    }

    private mutating func joinOwners() {
        var joined: [Place: Span] = [:]
        for (place, span) in others { joined[Place(family: place.family, owner: 0), default: Span()].join(span) }
        others = joined
    }

    /// The spans of each family in the order of their keys.
    var spans: [RowFamily: [Span]] {
        var all = others
        for entry in current where entry.span.rows > 0 { all[entry.place, default: Span()].join(entry.span) }
        return Dictionary(grouping: all, by: \.key.family).mapValues { entries in
            entries.map(\.value).sorted { ($0.first, $0.last) < ($1.first, $1.last) }
        }
    }

    mutating func removeAll() {
        guard !isEmpty else { return }
        isEmpty = true
        for index in current.indices { current[index].span = Span() }
        others.removeAll(keepingCapacity: others.count <= 256)
    }
}
