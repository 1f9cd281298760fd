import EventModel
import SansIO

package enum RetryAfter: Equatable {
    case wait(Duration)
    /// A negative number: the target does not want the request again.
    case never

    /// Reads `Retry-After`: seconds or a date (RFC 9110 §10.2.3).
    package static func read(_ response: HTTPResponse, now: Timestamp) -> RetryAfter? {
        guard let text = response.headers.first(where: { $0.name == "retry-after" })?.value else { return nil }
        if let seconds = Int64(text) {
            return seconds < 0 ? .never : .wait(.seconds(min(seconds, 86_400 * 365)))
        }
        // More seconds than a number can have.
        if !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) { return .wait(.seconds(86_400 * 365)) }
        let date: CivilTime? = CivilTime(httpDate: text.utf8.span, currentYear: CivilTime(now).year)
        guard let seconds = date?.secondsSince1970 else { return nil }
        return .wait(max(.zero, Timestamp(milliseconds: Int64(seconds) * 1_000) - now))
    }
}
