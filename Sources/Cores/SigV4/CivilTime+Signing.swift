import EventModel

/// The dates in signatures, as seconds since the Unix epoch.
extension CivilTime {
    /// Parses `YYYYMMDD'T'HHMMSS'Z'`.
    static func parseBasic(_ text: String) -> Int64? {
        CivilTime(text.utf8.span, form: "00001122T334455Z")?.secondsSince1970.map(Int64.init)
    }

    /// Parses the forms of HTTP, e.g. `Thu, 15 Jan 2026 12:34:56 GMT`. A year of two digits is one from 2000 to 2099.
    static func parseRFC1123(_ text: String) -> Int64? {
        CivilTime(httpDate: text.utf8.span, currentYear: 2049)?.secondsSince1970.map(Int64.init)
    }

    /// `YYYYMMDD`
    static func date(_ seconds: Int64) -> String {
        var out: [UInt8] = []
        CivilTime(seconds: Int(seconds)).appendDate(to: &out)
        return String(decoding: out, as: UTF8.self)
    }

    /// Whether a text is ``date(_:)``.
    static func isDate(_ text: String, of seconds: Int64) -> Bool {
        let time = CivilTime(seconds: Int(seconds))
        guard let day = CivilTime(text.utf8.span, form: "00001122") else { return false }
        return day.year == time.year && day.month == time.month && day.day == time.day
    }

    /// `YYYYMMDD'T'HHMMSS'Z'`
    static func basic(_ seconds: Int64) -> String {
        var out: [UInt8] = []
        appendBasic(seconds, to: &out)
        return String(decoding: out, as: UTF8.self)
    }

    /// Appends ``basic(_:)``.
    static func appendBasic(_ seconds: Int64, to out: inout [UInt8]) {
        let time = CivilTime(seconds: Int(seconds))
        time.appendDate(to: &out)
        out.append(UInt8(ascii: "T"))
        out.appendDigits(time.hour * 10_000 + time.minute * 100 + time.second, atLeast: 6)
        out.append(UInt8(ascii: "Z"))
    }

    private func appendDate(to out: inout [UInt8]) {
        out.appendDigits(year * 10_000 + month * 100 + day, atLeast: 8)
    }
}
