import EventModel
import RetainedModel
import SansIO

/// The lines about the subscribers of retained buses.
enum SubscriberText {
    /// The table of a bus's owner.
    static func ofOwner(_ subscribers: [JSONObject]) -> [String] {
        guard !subscribers.isEmpty else { return ["The bus has no subscribers."] }
        let rows: [[String]] = subscribers.map {
            [text($0["account"]), name(of: $0), text($0["state"])] + lag(of: $0) + [target(of: $0)]
        }
        return TextTable.lines([["ACCOUNT", "SUBSCRIBER", "STATE", "LAG", "BEHIND", "TARGET"]] + rows)
    }

    /// The table of an account's own subscribers; empty if there are none.
    static func ofAccount(_ statuses: [JSONObject]) -> [String] {
        guard !statuses.isEmpty else { return [] }
        let rows: [[String]] = statuses.map { status in
            let bus: String =
                status["bus"]?.string.flatMap { RetainedBusARN($0) }.map { "\($0.account):\($0.name)" } ?? "-"
            return [name(of: status), bus, text(status["state"])] + lag(of: status) + [
                target(of: status), health(of: status),
            ]
        }
        return TextTable.lines([["SUBSCRIBER", "BUS", "STATE", "LAG", "BEHIND", "TARGET", "HEALTH"]] + rows)
    }

    static func lines(of status: JSONObject, now: Timestamp) -> [String] {
        let isReplaying: Bool = status["isReplaying"] == true && status["state"] == "running"
        var facts: [(String, String)] = [("bus", text(status["bus"])), ("target", text(status["target"]))]
        if let events = status["lagEvents"]?.integer {
            facts.append(
                ("lag", events == 0 ? "none" : "\(ShortText.count(events, "event")), \(lag(of: status)[1]) behind")
            )
        } else if status["state"] != "revoked" {
            facts.append(("lag", "unknown, because the owner's cell has not told it"))
        }
        if let wait = status["wait"]?.object { facts.append(("reason", text(wait["message"]))) }
        if let expiry = status["expiry"]?.integer {
            facts.append(("expiry", "its next event is deleted at \(time(expiry))"))
        }
        if let count = status["retrying"]?.integer, count > 0 {
            facts.append(("retries", ShortText.count(count, "event")))
        }
        let record: JSONObject? = status["health"]?.object
        let details: [String] = record.map { HealthText(health: $0, now: now).facts } ?? []
        facts.append(("health", ([health(of: status)] + details).joined(separator: ", ")))
        if let failure = record?["failure"]?.object {
            let age: String = ShortText.age(failure["time"]?.integer, now: now)
            facts.append(("failure", "\(text(failure["code"])), \(age) ago: \(text(failure["message"]))"))
        }
        for gap in status["gaps"]?.array?.compactMap(\.object) ?? [] {
            let count: String = ShortText.count(gap["count"]?.integer ?? 0, "event")
            facts.append(("gap", "\(count) from before \(time(gap["before"]?.integer ?? 0)) could not be read"))
        }
        let head: String =
            "subscriber \(name(of: status)): \(text(status["state"]))\(isReplaying ? ", reading the past" : "")"
        return [head] + TextTable.lines(facts.map { ["  \($0)", $1] })
    }

    static func time(_ milliseconds: Int) -> String { CivilTime(Timestamp(milliseconds: Int64(milliseconds))).iso8601 }

    /// A subscriber can be held up before it has a health record, and one with a gap has none.
    private static func health(of status: JSONObject) -> String {
        if let state = status["health"]?.object?["state"]?.string { return state }
        if status["state"] == nil { return "-" }
        if status["state"] == "waiting" || status["state"] == "revoked" { return "failing" }
        if status["retrying"]?.integer ?? 0 > 0 { return "retrying" }
        return status["gaps"]?.array?.isEmpty == false ? "gaps" : "fine"
    }

    /// In events and in time.
    private static func lag(of subscriber: JSONObject) -> [String] {
        let age: String? = subscriber["lagMilliseconds"]?.integer.map {
            ShortText.age(0, now: Timestamp(milliseconds: Int64($0)))
        }
        let missing: String = subscriber["state"] == "revoked" ? "-" : "unknown"
        return [subscriber["lagEvents"]?.integer.map { "\($0)" } ?? missing, age ?? "-"]
    }

    private static func name(of subscriber: JSONObject) -> String {
        SubscriberARN(text(subscriber["subscriber"]))?.name ?? "-"
    }

    private static func target(of subscriber: JSONObject) -> String {
        ShortText.name(text(subscriber["target"]), in: ARN(text(subscriber["subscriber"]))?.account)
    }

    private static func text(_ value: JSONValue?) -> String { value?.string ?? "-" }
}
