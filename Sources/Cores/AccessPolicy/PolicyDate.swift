import EventModel

/// Instants in policies and requests: ISO 8601 or seconds since the Unix epoch (spec: control §8.5).
enum PolicyDate {
    /// Seconds since the epoch as a ``FixedDecimal``.
    ///
    /// The accepted forms are `YYYY-MM`, `YYYY-MM-DD`, and the latter with `hh:mm`, `hh:mm:ss` or `hh:mm:ss.f…` after `T` or a
    /// space, also without hyphens and colons. `Z`, `UTC`, `GMT`, `±hh`, `±hh:mm` or `±hhmm` may follow; without one of them the
    /// time is in UTC. A text of digits alone is a number of seconds, unless it reads as `YYYY` or `YYYYMMDD` from the year 2000 on.
    static func parse(_ text: Span<UInt8>) -> Int128? {
        guard let seconds = FixedDecimal.parse(text) else { return date(text) }
        // As seconds, these would be in 1970, and a Deny before that time would never hold.
        let isDate = (text.count == 4 || text.count == 8) && text[0] == UInt8(ascii: "2")
        return (isDate ? date(text) : nil) ?? seconds
    }

    private static func date(_ text: Span<UInt8>) -> Int128? {
        var cursor = Cursor(position: 0)
        guard let year = cursor.digits(4, text) else { return nil }
        let hasHyphens = cursor.take(UInt8(ascii: "-"), text)
        guard let month = text.count == 4 ? 1 : cursor.digits(2, text), (1...12).contains(month) else { return nil }
        var day = 1
        if cursor.position < text.count {
            guard cursor.take(UInt8(ascii: "-"), text) == hasHyphens, let value = cursor.digits(2, text), value >= 1,
                value <= CivilTime.days(inMonth: month, of: year)
            else { return nil }
            day = value
        }
        let midnight = CivilTime.days(year: year, month: month, day: day) * 86_400
        var time: (seconds: Int, fraction: Int128) = (0, 0)
        if cursor.take(word: "t", text) || cursor.take(word: " ", text) {
            guard let found = cursor.time(text) else { return nil }
            time = found
        }
        guard let offset = cursor.zone(text), cursor.position == text.count else { return nil }
        return Int128(midnight + time.seconds - offset) * FixedDecimal.one + time.fraction
    }

    private struct Cursor {
        var position: Int

        mutating func take(_ byte: UInt8, _ text: Span<UInt8>) -> Bool {
            guard position < text.count, text[position] == byte else { return false }
            position += 1
            return true
        }

        /// Takes a lower-case word in any letter case.
        mutating func take(word: StaticString, _ text: Span<UInt8>) -> Bool {
            let end = position + word.utf8CodeUnitCount
            guard end <= text.count, Bytes.equalsKeyword(text.extracting(position..<end), word) else { return false }
            position = end
            return true
        }

        mutating func digits(_ count: Int, _ text: Span<UInt8>) -> Int? {
            guard position + count <= text.count else { return nil }
            var value = 0
            for index in position..<position + count {
                guard Bytes.isDigit(text[index]) else { return nil }
                value = value * 10 + Int(text[index] - 0x30)
            }
            position += count
            return value
        }

        mutating func time(_ text: Span<UInt8>) -> (seconds: Int, fraction: Int128)? {
            guard let hour = digits(2, text), hour < 24 else { return nil }
            let hasColons = take(UInt8(ascii: ":"), text)
            guard let minute = digits(2, text), minute < 60 else { return nil }
            var second = 0
            var fraction: Int128 = 0
            if hasColons ? take(UInt8(ascii: ":"), text) : position < text.count && Bytes.isDigit(text[position]) {
                guard let value = digits(2, text), value <= 60 else { return nil }
                second = value
                if take(UInt8(ascii: "."), text) || take(UInt8(ascii: ","), text) {
                    guard let value = self.fraction(text) else { return nil }
                    fraction = value
                }
            }
            return (hour * 3_600 + minute * 60 + second, fraction)
        }

        private mutating func fraction(_ text: Span<UInt8>) -> Int128? {
            var unit = FixedDecimal.one
            var value: Int128 = 0
            let start = position
            while position < text.count, Bytes.isDigit(text[position]) {
                unit /= 10
                value += unit * Int128(text[position] - 0x30)
                position += 1
            }
            return position > start ? value : nil
        }

        /// Seconds east of UTC.
        mutating func zone(_ text: Span<UInt8>) -> Int? {
            _ = take(word: " ", text)
            if position == text.count || take(word: "z", text) || take(word: "utc", text) || take(word: "gmt", text) {
                return 0
            }
            let isWest = take(UInt8(ascii: "-"), text)
            guard isWest || take(UInt8(ascii: "+"), text), let hours = digits(2, text), hours < 24 else { return nil }
            let hasColon = take(UInt8(ascii: ":"), text)
            guard let minutes = digits(2, text) ?? (hasColon ? nil : 0), minutes < 60 else { return nil }
            // Go prints the name of the zone after the offset.
            if hours == 0, minutes == 0 { _ = take(word: " utc", text) }
            let seconds = hours * 3_600 + minutes * 60
            return isWest ? -seconds : seconds
        }
    }
}
