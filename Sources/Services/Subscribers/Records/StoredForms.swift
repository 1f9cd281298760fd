import EventModel
import RetainedModel
import SansIO

extension Timestamp {
    var stored: JSONValue { .integer(Int(milliseconds)) }

    init?(stored: JSONValue?) {
        guard let number = stored?.integer else { return nil }
        self.init(milliseconds: Int64(number))
    }
}

extension BusPosition {
    var stored: JSONValue { JSONValue(pair: epoch, next) }

    init?(stored: JSONValue?) {
        guard let (epoch, next) = stored?.pair else { return nil }
        self.init(epoch: epoch, next: next)
    }
}

extension Range<UInt64> {
    var stored: JSONValue { JSONValue(pair: lowerBound, upperBound) }

    init?(stored: JSONValue?) {
        guard let (lower, upper) = stored?.pair, lower <= upper else { return nil }
        self = lower..<upper
    }
}

extension JSONValue {
    /// A string, because the numbers may need all 64 bits.
    fileprivate init(pair first: UInt64, _ second: UInt64) { self = .string("\(first):\(second)") }

    fileprivate var pair: (UInt64, UInt64)? {
        guard let parts = string?.split(separator: ":"), parts.count == 2, let first = UInt64(parts[0]),
            let second = UInt64(parts[1])
        else { return nil }
        return (first, second)
    }
}
