import SansIO

/// Parses the text form of IP addresses.
public enum IPAddressText {
    /// Parses a decimal number of up to three digits without leading zeros.
    public static func number(_ text: Span<UInt8>, _ range: Range<Int>, maximum: Int) -> Int? {
        guard !range.isEmpty, range.count <= 3 else { return nil }
        if range.count > 1, text[range.lowerBound] == 0x30 { return nil }
        var value = 0
        for index in range {
            let digit = Int(text[index]) - 0x30
            guard digit >= 0, digit < 10 else { return nil }
            value = value * 10 + digit
        }
        return value <= maximum ? value : nil
    }

    /// Parses an IPv4 address: four numbers up to 255.
    public static func v4(_ text: Span<UInt8>, _ range: Range<Int>) -> UInt32? {
        var address: UInt32 = 0
        var parts = 0
        var start = range.lowerBound
        for index in range.lowerBound...range.upperBound
        where index == range.upperBound || text[index] == UInt8(ascii: ".") {
            guard parts < 4, let part = number(text, start..<index, maximum: 255) else { return nil }
            address = address << 8 | UInt32(part)
            parts += 1
            start = index + 1
        }
        return parts == 4 ? address : nil
    }

    /// Parses an IPv6 address: eight groups of up to four hexadecimal digits. One `::` replaces one or more groups of
    /// zeros, and an IPv4 address can replace the last two groups.
    public static func v6(_ text: Span<UInt8>, _ range: Range<Int>) -> UInt128? {
        let colon = UInt8(ascii: ":")
        var address: UInt128 = 0
        var groups = 0
        var gap: Int?
        var position = range.lowerBound
        if range.count >= 2, text[position] == colon, text[position + 1] == colon {
            gap = 0
            position += 2
        }
        while position < range.upperBound {
            let start = position
            var group: UInt128 = 0
            while position < range.upperBound, text[position] != colon {
                guard position - start < 4, let digit = Hexadecimal.value(text[position]) else {
                    guard let last = v4(text, start..<range.upperBound) else { return nil }
                    return expanded(address << 32 | UInt128(last), groups: groups + 2, gap: gap)
                }
                group = group << 4 | UInt128(digit)
                position += 1
            }
            guard position > start, groups < 8 else { return nil }
            address = address << 16 | group
            groups += 1
            guard position < range.upperBound else { break }
            position += 1
            guard position < range.upperBound else { return nil }
            if text[position] == colon {
                guard gap == nil else { return nil }
                gap = groups
                position += 1
            }
        }
        return expanded(address, groups: groups, gap: gap)
    }

    /// Inserts the zeros of `::` after the first `gap` groups.
    private static func expanded(_ address: UInt128, groups: Int, gap: Int?) -> UInt128? {
        guard let gap else { return groups == 8 ? address : nil }
        guard groups < 8 else { return nil }
        let behind = UInt128((groups - gap) * 16)
        let low = behind == 0 ? 0 : address & (UInt128.max >> (128 - behind))
        let high = gap == 0 ? 0 : (address >> behind) << UInt128((8 - gap) * 16)
        return high | low
    }
}
