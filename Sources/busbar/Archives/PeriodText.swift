import ArgumentParser
import EventModel
import SansIO

/// Times that commands take.
enum PeriodText {
    /// Reads an RFC 3339 time, or one in UTC such as `2030-12-31`, `2030-12-31T23:59` or `2030-12-31T23:59:00`, with or without `Z` at its end.
    static func time(_ text: String) throws -> Timestamp {
        if let time = Timestamp(rfc3339: text) { return time }
        let bytes = Array(text.utf8.dropLast(text.hasSuffix("Z") ? 1 : 0))
        let forms: [StaticString] = ["0000-11-22T33:44:55", "0000-11-22T33:44", "0000-11-22"]
        guard let seconds = forms.lazy.compactMap({ CivilTime(bytes.span, form: $0)?.secondsSince1970 }).first else {
            throw ValidationError(
                "A time looks like 2030-12-31T23:59:00Z or 2030-12-31T23:59:00+01:00, and not like '\(text)'."
            )
        }
        return Timestamp(milliseconds: Int64(seconds) * 1_000)
    }
}
