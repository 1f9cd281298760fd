import EventModel

/// Draws ``QueuePoller/json`` for the maps of operators and tenants.
package enum PollerText {
    package static func lines(_ pollers: [JSONValue], hasMore: Bool) -> [String] {
        pollers.compactMap(\.object).flatMap(lines(of:)) + (hasMore ? ["There are more mappings and pipes."] : [])
    }

    private static func lines(of poller: JSONObject) -> [String] {
        let text = { (name: String) in poller[name].map { $0.string ?? $0.text } ?? "" }
        let counts = ["received", "filtered", "succeeded", "failed"].map { "\(text($0)) \($0)" }
        var lines = [
            "\(text("kind")) \(text("name")): \(text("state")), \(counts.joined(separator: ", "))",
            "    " + ["queue", "enrichment", "target"].compactMap { poller[$0]?.string }.joined(separator: " -> "),
        ]
        if let error = poller["error"]?.string { lines.append("    error: \(error)") }
        if let last = poller["lastFiltered"]?.object {
            lines.append("    last filtered: \(last["messageId"]?.string ?? ""): \(last["reason"]?.string ?? "")")
        }
        return lines
    }
}
