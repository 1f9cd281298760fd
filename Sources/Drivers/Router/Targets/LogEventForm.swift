import Delivery
import EventModel
import EventTransform
import SansIO

/// What log groups get, in the cluster or at an external service (spec: patterns §4.9).
extension RuleTarget {
    package var logStream: String {
        if isPiped { return revision.target.definition["LogStreamName"]?.string ?? revision.target.id }
        if let path = revision.subscriberPath { return path }
        return "\(revision.bus.name)/\(revision.rule)/\(revision.target.id)"
    }

    /// The log event of a payload. A transformer makes an object with `timestamp` and `message`.
    package func logEvent(of payload: TargetPayload) -> Result<(time: Timestamp, message: String), DeliveryFailure> {
        if let record = payload.piped { return .success((record.time, String(decoding: payload.body, as: UTF8.self))) }
        if let record = payload.subscribed {
            return record.time.map { .success(($0, String(decoding: payload.body, as: UTF8.self))) }
                ?? .failure(.unreadable)
        }
        return logEvent(rendered: Array(payload.body))
    }

    package func logEvent(rendered body: [UInt8]) -> Result<(time: Timestamp, message: String), DeliveryFailure> {
        var (time, message): (JSONValue?, String?) = (nil, nil)
        if input == .event {
            message = String(decoding: body, as: UTF8.self)
            EnvelopeMember.visitTexts(of: body) { member, value in
                if member == .time { time = .string(value.text(in: body)) }
                return time == nil
            }
        } else if let made = (try? JSONValue(parsing: body))?.object {
            (time, message) = (made["timestamp"], made["message"].map { $0.string ?? $0.text })
        }
        guard let message, let time = time.flatMap(Timestamp.init(field:)) else {
            let text =
                "The input for a log group must be {\"timestamp\": TIME, \"message\": TEXT}; "
                + "the time is in milliseconds or in ISO 8601."
            return .failure(.permanent("INVALID_PARAMETER", text))
        }
        return .success((time, message))
    }
}

extension Timestamp {
    /// Reads a number of milliseconds, or an RFC 3339 text.
    package init?(field value: JSONValue) {
        if let number = value.integer ?? value.string.flatMap({ Int($0) }) {
            self.init(milliseconds: Int64(number))
        } else {
            self.init(rfc3339: value.string ?? "")
        }
    }
}

extension TargetRequest {
    /// Checks the fields that a rule's log group does not support.
    package func checkLogGroupFields() throws(TargetFault) {
        guard definition["RoleArn"] == nil else { throw .invalid("RoleArn is not supported for target \(arn).") }
        guard definition["Input"] == nil, definition["InputPath"] == nil else {
            throw .invalid(TargetInputError(.onlyTransformer).message(targetID: id))
        }
    }
}
