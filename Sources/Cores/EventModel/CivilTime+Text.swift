extension CivilTime {
    /// `YYYY-MM-DDTHH:MM:SSZ` (spec: patterns §1.1).
    public var iso8601: String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(20)
        appendISO8601(to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Appends ``iso8601``.
    public func appendISO8601(to bytes: inout [UInt8]) {
        bytes.appendDigits(year, atLeast: 4)
        // Every event contains such a time, so these parts are appended together.
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 16) { parts in
            func write(_ mark: UInt8, _ value: Int, at place: Int) {
                parts[place] = mark
                parts[place + 1] = 0x30 + UInt8(truncatingIfNeeded: value / 10)
                parts[place + 2] = 0x30 + UInt8(truncatingIfNeeded: value % 10)
            }
            write(UInt8(ascii: "-"), month, at: 0)
            write(UInt8(ascii: "-"), day, at: 3)
            write(UInt8(ascii: "T"), hour, at: 6)
            write(UInt8(ascii: ":"), minute, at: 9)
            write(UInt8(ascii: ":"), second, at: 12)
            parts[15] = UInt8(ascii: "Z")
            bytes.append(contentsOf: parts)
        }
    }

    /// `YYYY-MM-DDTHH:MM:SS.mmmZ` (spec: patterns §4.4).
    public var iso8601Milliseconds: String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(24)
        appendISO8601(to: &bytes)
        bytes[bytes.count - 1] = UInt8(ascii: ".")
        bytes.appendDigits(millisecond, atLeast: 3)
        bytes.append(UInt8(ascii: "Z"))
        return String(decoding: bytes, as: UTF8.self)
    }

    private static let months = Array("JanFebMarAprMayJunJulAugSepOctNovDec".utf8)

    /// Parses the three forms of HTTP (RFC 9110 §5.6.7). The weekday is not checked, and a leap second reads as the one before it.
    ///
    /// - Parameters:
    ///   - text: `Sun, 06 Nov 1994 08:49:37 GMT`, `Sunday, 06-Nov-94 08:49:37 GMT` or `Sun Nov  6 08:49:37 1994`.
    ///   - currentYear: a year of two digits is the latest that is at most 50 years after this one.
    public init?(httpDate text: Span<UInt8>, currentYear: Int) {
        let monthStart: Int
        if let time: CivilTime = CivilTime(text, form: "???, 22 ??? 0000 33:44:55 GMT") {
            (self, monthStart) = (time, 8)
        } else if let time: CivilTime = CivilTime(text, form: "??? ??? 22 33:44:55 0000") {
            (self, monthStart) = (time, 4)
        } else if let time: CivilTime = CivilTime(text, form: "??? ???  2 33:44:55 0000") {
            (self, monthStart) = (time, 4)
        } else if (30...33).contains(text.count),
            let time: CivilTime = CivilTime(text.extracting(last: 27), form: "day, 22-???-00 33:44:55 GMT")
        {
            (self, monthStart) = (time, text.count - 19)
            year = currentYear + 50 - (currentYear + 50 - year) % 100
        } else {
            return nil
        }
        let months = Self.months
        for place in stride(from: 0, to: 36, by: 3)
        where months[place] == text[monthStart] && months[place + 1] == text[monthStart + 1]
            && months[place + 2] == text[monthStart + 2]
        {
            month = place / 3 + 1
        }
        if second == 60 { second = 59 }
    }

    /// Parses a text of a fixed form; nil if the text has another form. ``secondsSince1970`` tells whether the date and
    /// time exist.
    ///
    /// - Parameters:
    ///   - text: the text.
    ///   - form: the form, with a digit for each digit of the text: 0 for the year, 1 for the month, 2 for the day, 3
    ///     for the hour, 4 for the minute and 5 for the second. `?` matches any byte, and every other character matches
    ///     itself.
    public init?(_ text: Span<UInt8>, form: StaticString) {
        (year, month, day, hour, minute, second, millisecond) = (0, 0, 0, 0, 0, 0, 0)
        guard text.count == form.utf8CodeUnitCount else { return nil }
        for index in 0..<text.count {
            let model = form.utf8Start[index]
            guard model >= 0x30, model <= 0x35 else {
                guard text[index] == model || model == UInt8(ascii: "?") else { return nil }
                continue
            }
            let digit = Int(text[index]) - 0x30
            guard digit >= 0, digit < 10 else { return nil }
            switch model {
            case 0x30: year = year * 10 + digit
            case 0x31: month = month * 10 + digit
            case 0x32: day = day * 10 + digit
            case 0x33: hour = hour * 10 + digit
            case 0x34: minute = minute * 10 + digit
            default: second = second * 10 + digit
            }
        }
    }
}

extension [UInt8] {
    /// Appends a decimal number, with leading zeros up to `width` characters.
    public mutating func appendDigits(_ value: Int, atLeast width: Int) {
        guard value >= 0, width <= 20 else {
            // A minus sign counts as one of the characters.
            let digits = String(value)
            append(contentsOf: String(repeating: "0", count: Swift.max(0, width - digits.utf8.count)).utf8)
            return append(contentsOf: digits.utf8)
        }
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 20) { digits in
            var rest = UInt(value)
            var first = digits.count
            repeat {
                first -= 1
                digits[first] = 0x30 + UInt8(truncatingIfNeeded: rest % 10)
                rest /= 10
            } while rest > 0 || digits.count - first < width
            append(contentsOf: digits[first...])
        }
    }
}
