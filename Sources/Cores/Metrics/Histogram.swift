/// How often values occurred, by size: small values exactly, larger ones in ranges of an eighth of a power of two.
///
/// So a value that is estimated from a histogram is wrong by 6 % at most.
struct Histogram: Equatable, Sendable {
    struct Range: Equatable, Sendable {
        var number: UInt16
        var count: UInt64
    }

    /// The ranges that have values, in order.
    private(set) var ranges: [Range] = []

    /// The number of the range of a value. Values below 16 have their own.
    static func number(of value: UInt64) -> UInt16 {
        guard value >= 16 else { return UInt16(value) }
        let exponent = 63 - value.leadingZeroBitCount
        return UInt16((exponent - 2) * 8 + Int((value >> UInt64(exponent - 3)) & 7))
    }

    /// The middle of a range.
    static func middle(of number: UInt16) -> Double {
        guard number >= 16 else { return Double(number) }
        let width = Double(UInt64(1) << UInt64(min(60, number / 8 - 1)))
        return (Double(8 + number % 8) + 0.5) * width - 0.5
    }

    mutating func add(_ value: UInt64, count: UInt64 = 1) { add(range: Self.number(of: value), count: count) }

    mutating func add(range number: UInt16, count: UInt64) {
        var (place, end): (Int, Int) = (0, ranges.count)
        while place < end {
            let middle = (place &+ end) >> 1
            if ranges[middle].number < number { place = middle &+ 1 } else { end = middle }
        }
        if place < ranges.count, ranges[place].number == number {
            ranges[place].count &+= count
        } else {
            ranges.insert(Range(number: number, count: count), at: place)
        }
    }

    mutating func add(_ other: Histogram) {
        for range in other.ranges { add(range: range.number, count: range.count) }
    }
}
