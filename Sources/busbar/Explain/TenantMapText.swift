import EventModel
import Polling
import SansIO

/// The response of `GetMap` for a terminal.
enum TenantMapText {
    static func lines(_ map: JSONObject) -> [String] {
        let list = { (object: JSONObject, name: String) in (object[name]?.array ?? []).compactMap(\.object) }
        let text = { (object: JSONObject, name: String) in object[name].map { $0.string ?? $0.text } ?? "" }
        let now: Timestamp = Timestamp(milliseconds: Int64(map["time"]?.integer ?? 0))
        var lines: [String] = list(map, "problems").flatMap { Self.lines(ofProblem: $0, now: now) }
        if !lines.isEmpty, map["hasMoreProblems"]?.bool == true { lines.append("There may be more such targets.") }
        for bus in list(map, "buses") {
            let counts = ["accepted", "unmatched", "delivered", "waiting"].map { "\(text(bus, $0)) \($0)" }
            lines.append("bus \(text(bus, "name")): \(counts.joined(separator: ", "))")
            let rules = list(map, "rules").filter { $0["bus"] == bus["name"] }
            for rule in rules {
                let state =
                    rule["isEnabled"]?.bool == true ? "\(text(rule, "matched")) matches in this minute" : "disabled"
                lines.append("    rule \(text(rule, "name")): \(state)")
                lines += list(rule, "targets").map { "        -> \(text($0, "arn"))" }
            }
            let omitted = (bus["rules"]?.integer ?? 0) - rules.count
            if omitted > 0 { lines.append("    and \(ShortText.count(omitted, "more rule"))") }
        }
        if map["hasMoreBuses"]?.bool == true { lines.append("There are more buses: name one with --bus.") }
        return lines + PollerText.lines(map["pollers"]?.array ?? [], hasMore: map["hasMorePollers"]?.bool == true)
    }

    private static func lines(ofProblem problem: JSONObject, now: Timestamp) -> [String] {
        let health: HealthText? = problem["health"]?.object.map { HealthText(health: $0, now: now) }
        guard let state = health?.state else { return [] }
        let error: String = problem["error"]?.string.map { ": \($0)" } ?? ""
        let head: String = "\(state): \(problem["rule"]?.string ?? "") -> \(problem["target"]?.string ?? "")\(error)"
        guard let facts = health?.facts, !facts.isEmpty else { return [head] }
        return [head, "    " + facts.joined(separator: ", ")]
    }
}
