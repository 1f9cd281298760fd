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
    case sequence(Int)

    static let forms: String = "a time such as 2030-12-31T23:00:00Z, an age such as 90m or 7d, or `start`"
    static let formsWithSequence: String = "a sequence number, \(forms)"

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

    /// Only a sequence number consists of digits alone. It may have the leading zeros of a message's `SequenceNumber`.
    static func orSequence(_ text: String) throws -> LogPoint {
        guard !text.isEmpty, text.utf8.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains) else {
            do { return try LogPoint(text) } catch {
                throw ValidationError("Give \(formsWithSequence), and not '\(text)'.")
            }
        }
        guard let number = Int(text), number > 0 else {
            throw ValidationError("No event has the sequence number \(text). The first event of a bus has 1.")
        }
        return .sequence(number)
    }

    /// A time as requests have it; nil for any other point.
    var seconds: JSONValue? {
        guard case .time(let time) = self else { return nil }
        return time.jsonSeconds
    }

    var description: String {
        switch self {
        case .start: "the oldest event"
        case .latest: "the next event"
        case .time(let time): CivilTime(time).iso8601
        case .sequence(let number): "the event with the sequence number \(number)"
        }
    }
}
