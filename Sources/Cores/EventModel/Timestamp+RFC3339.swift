import SansIO

extension Timestamp {
    /// Parses a time such as `2026-03-04T06:06:07.123+01:00` (RFC 3339 §5.6); nil for any other text.
    ///
    /// `T` and `Z` may be in lower case, and a space may replace `T`. Digits beyond milliseconds are dropped. A leap second counts
    /// as the second before it.
    public init?(rfc3339 text: String) { self.init(rfc3339: Array(text.utf8)[...]) }

    /// Parses the UTF-8 bytes of an RFC 3339 time.
    public init?(rfc3339 bytes: ArraySlice<UInt8>) {
        let head = bytes.prefix(19)
        guard var time = CivilTime(head.span, form: "0000-11-22?33:44:55"),
            "Tt ".utf8.contains(head[head.startIndex + 10])
        else { return nil }
        var rest = bytes.dropFirst(19)
        var fraction = 0
        if rest.first == UInt8(ascii: ".") {
            let digits = rest.dropFirst().prefix { (0x30...0x39).contains($0) }
            guard !digits.isEmpty else { return nil }
            for (digit, weight) in zip(digits, [100, 10, 1]) { fraction += Int(digit - 0x30) * weight }
            rest = rest.dropFirst(1 + digits.count)
        }
        let isLeap = time.second == 60
        if isLeap { time.second = 59 }
        guard let local = time.secondsSince1970, let offset = Self.offset(rest) else { return nil }
        let seconds = local - offset
        guard !isLeap || (seconds + 1).isMultiple(of: 86_400) else { return nil }
        self.init(milliseconds: Int64(seconds * 1_000 + fraction))
    }

    /// The seconds east of UTC in `Z` or `±hh:mm`.
    private static func offset(_ text: ArraySlice<UInt8>) -> Int? {
        guard let sign = text.first else { return nil }
        if text.count == 1 { return "Zz".utf8.contains(sign) ? 0 : nil }
        guard "+-".utf8.contains(sign), let zone = CivilTime(text.span, form: "?33:44"), zone.hour < 24,
            zone.minute < 60
        else { return nil }
        let seconds = zone.hour * 3_600 + zone.minute * 60
        return sign == UInt8(ascii: "-") ? -seconds : seconds
    }
}
