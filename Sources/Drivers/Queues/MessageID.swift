import EventModel
import SansIO

/// The id of a queue message: a UUID of version 4 (RFC 9562), kept in binary.
public struct MessageID: Hashable, Sendable, CustomStringConvertible {
    /// The first eight bytes, big-endian.
    public var high: UInt64
    /// The last eight bytes, big-endian.
    public var low: UInt64

    /// Creates an id from its two halves, without setting the version.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Creates a random id.
    public init(using generator: inout some RandomNumberGenerator) {
        (high, low) = EventID.bits(using: &generator)
    }

    /// `8-4-4-4-12` lower-case hexadecimal digits.
    public var description: String { EventID.text(high: high, low: low) }

    /// Reads the text form, in upper or lower case.
    public init?(_ text: String) {
        var words: [UInt64] = [0, 0]
        var count = 0
        for (index, byte) in text.utf8.enumerated() {
            if index == 8 || index == 13 || index == 18 || index == 23 {
                guard byte == UInt8(ascii: "-") else { return nil }
                continue
            }
            guard count < 32, let digit = Hexadecimal.value(byte) else { return nil }
            words[count / 16] = words[count / 16] << 4 | UInt64(digit)
            count += 1
        }
        guard count == 32 else { return nil }
        self.init(high: words[0], low: words[1])
    }
}
