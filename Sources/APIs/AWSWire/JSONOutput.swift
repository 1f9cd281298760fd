import EventModel
import SansIO

extension JSONObject {
    /// Sets a string member unless the value is nil.
    package mutating func put(_ key: String, _ value: String?) {
        if let value { members.append(Member(key: key, value: .string(value))) }
    }

    /// Sets a member unless the value is nil.
    package mutating func put(_ key: String, _ value: JSONValue?) {
        if let value { members.append(Member(key: key, value: value)) }
    }
}

extension Timestamp {
    /// Seconds since the epoch with milliseconds, as the JSON protocol writes times (spec: control §1.3).
    package var jsonSeconds: JSONValue {
        let fraction = Int(milliseconds - seconds * 1000)
        let digits = String(fraction + 1000).dropFirst()
        return .number("\(seconds).\(digits)")
    }
}
