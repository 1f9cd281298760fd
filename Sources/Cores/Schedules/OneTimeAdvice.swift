import EventModel

/// What was meant by a refused `at` expression.
struct OneTimeAdvice {
    /// An expression for what was meant; nil if it is not evident.
    private(set) var proposal: String?
    /// Whether the text says which instant is meant, so that the proposal needs the time zone UTC.
    private(set) var isInUTC = false
    /// What is wrong, without the full stop.
    private(set) var fault = "A one-time schedule is a date and a time, such as at(2030-12-31T23:59:00)"

    init(_ content: String) {
        var rest = Array(content.utf8)[...]
        guard let date = Self.read(&rest, "0000-11-22") else { return }
        var time = CivilTime(seconds: 0)
        (time.year, time.month, time.day) = (date.year, date.month, date.day)
        if let first = rest.first, [UInt8(ascii: "T"), UInt8(ascii: "t"), UInt8(ascii: " ")].contains(first) {
            rest.removeFirst()
            guard let clock = Self.read(&rest, "33:44") else { return }
            (time.hour, time.minute) = (clock.hour, clock.minute)
            if let seconds = Self.read(&rest, ":55") { time.second = seconds.second }
            if rest.first == UInt8(ascii: ".") {
                rest = rest.dropFirst().drop { $0 >= 0x30 && $0 <= 0x39 }
            }
        }
        guard let seconds = time.secondsSince1970 else {
            fault = "There is no such date or time: \(content)"
            return
        }
        guard let offset = Self.offset(rest) else { return }
        isInUTC = !rest.isEmpty
        if isInUTC {
            fault = "at(...) is the time on the clocks of the schedule's time zone, without Z or an offset"
        }
        proposal = "at(\(CivilTime(seconds: seconds - offset).iso8601.dropLast()))"
    }

    /// Reads a part of a fixed form at the beginning.
    private static func read(_ text: inout ArraySlice<UInt8>, _ form: StaticString) -> CivilTime? {
        let part = text.prefix(form.utf8CodeUnitCount)
        guard let found = CivilTime(part.span, form: form) else { return nil }
        text = text[part.endIndex...]
        return found
    }

    /// The seconds of nothing, `Z`, `+hh:mm` or `+hhmm`; nil for other text.
    private static func offset(_ text: ArraySlice<UInt8>) -> Int? {
        if text.isEmpty || text.elementsEqual("Z".utf8) || text.elementsEqual("z".utf8) { return 0 }
        guard let sign = text.first, sign == UInt8(ascii: "+") || sign == UInt8(ascii: "-") else { return nil }
        var rest = text.dropFirst()
        guard let offset = read(&rest, "33:44") ?? read(&rest, "3344"), rest.isEmpty else { return nil }
        let seconds = offset.hour * 3_600 + offset.minute * 60
        return sign == UInt8(ascii: "-") ? -seconds : seconds
    }
}
