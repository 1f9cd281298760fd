import AWSWire
import ArgumentParser
import EventModel
import NodeSettings
import SansIO

/// A place in the log of a retained bus, as `--from` and `--to` take it.
enum LogPoint: Equatable, CustomStringConvertible {
    case start
    case latest
    case time(Timestamp)

    static let forms: String = "a time such as 2030-12-31T23:00:00Z, an age such as 90m or 7d, or `start`"

    init(_ text: String) throws {
        if text == "start" || text == "latest" {
            self = text == "start" ? .start : .latest
        } else if let age = ShortText.duration(text) {
            self = .time(Timestamp(milliseconds: Timestamp.system.milliseconds - age.components.seconds * 1_000))
        } else {
            do { self = .time(try PeriodText.time(text)) } catch {
                throw ValidationError("Give \(Self.forms), and not '\(text)'.")
            }
        }
    }

    /// A time as requests have it; nil for the ends of the log.
    var seconds: JSONValue? {
        guard case .time(let time) = self else { return nil }
        return time.jsonSeconds
    }

    var description: String {
        switch self {
        case .start: "the oldest event"
        case .latest: "the next event"
        case .time(let time): CivilTime(time).iso8601
        }
    }
}
