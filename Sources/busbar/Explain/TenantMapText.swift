import EventModel
import Polling

/// The response of `GetMap` for a terminal.
enum TenantMapText {
    static func lines(_ map: JSONObject) -> [String] {
        let list = { (object: JSONObject, name: String) in (object[name]?.array ?? []).compactMap(\.object) }
        let text = { (object: JSONObject, name: String) in object[name].map { $0.string ?? $0.text } ?? "" }
        var lines = list(map, "problems").filter { $0["isFailing"]?.bool == true }.map {
            "failing: \(text($0, "rule")) -> \(text($0, "target")): \(text($0, "error"))"
        }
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
}
