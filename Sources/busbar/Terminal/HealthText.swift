import EventModel
import SansIO

/// The health record of a target, as the commands print it.
struct HealthText {
    let health: JSONObject
    let now: Timestamp

    /// `failing`, `broken`, `recovering`, `letters`, `holding` or `paused`.
    var state: String { health["state"]?.string ?? "" }

    var letterCount: Int { objects("letters").reduce(0) { $0 + ($1["count"]?.integer ?? 0) } }

    /// Since when the target fails, what waits, and what is kept.
    var facts: [String] {
        var facts: [String] = []
        if let since = health["since"]?.integer {
            // The record of a target that failed before its pause has only the time of that.
            let start: String = state == "paused" && health["failure"] != nil ? "began to fail" : "began"
            facts.append("\(start) \(ShortText.age(since, now: now)) ago")
        }
        facts += objects("brokenFields").map {
            let (field, was, now) = ($0["field"]?.string ?? "", $0["was"]?.string ?? "", $0["now"]?.string ?? "")
            return ShortText.cut("\(field) was \(was) and is \(now)", to: .max)
        }
        if let schedule = health["schedule"]?.string.flatMap({ ARN($0) }) {
            facts.append("last in \(schedule.resource)")
        }
        if let waiting = health["waiting"]?.integer, waiting > 0 { facts.append("\(waiting) waiting") }
        facts += objects("former").map {
            "\($0["waiting"]?.integer ?? 0) of them for the former target \($0["target"]?.string ?? "")"
        }
        facts += objects("letters").map { tally in
            let queue: String = tally["queue"]?.string ?? ""
            let name: String = ARN(queue).flatMap { $0.service == "sqs" ? $0.resource : nil } ?? queue
            return "\(ShortText.count(tally["count"]?.integer ?? 0, "letter")) in \(name)"
        }
        if let discarded = health["discarded"]?.integer, discarded > 0 { facts.append("\(discarded) discarded") }
        if let command = health["command"]?.string { facts.append("to end the subscriber for ever: \(command)") }
        return facts
    }

    private func objects(_ name: String) -> [JSONObject] { health[name]?.array?.compactMap(\.object) ?? [] }
}
