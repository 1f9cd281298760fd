import EventModel
import Glibc
import NodeSettings

/// Shows how far a replay is: as a bar that moves on terminals, and as a line for each tenth of the way elsewhere.
struct ReplayProgress {
    let isTerminal: Bool
    private var told: Int?
    private var toldReason: String?
    private static let width = 30

    init(isTerminal: Bool) { self.isTerminal = isTerminal }

    mutating func show(_ view: JSONObject) {
        if isTerminal {
            // The rest of the former line is erased.
            Terminal.replaceLine(with: Self.bar(view))
            fflush(nil)
        } else if let line = next(view) {
            print(line)
            fflush(nil)
        }
    }

    func end() { if isTerminal { print() } }

    /// The line for a replay that has come further since the last line, or has a new reason to wait.
    mutating func next(_ view: JSONObject) -> String? {
        let tenth = (view["percent"]?.integer ?? 0) / 10
        let reason = view["isOver"]?.bool == false ? view["reason"]?.string : nil
        guard tenth != told || (reason != nil && reason != toldReason) else { return nil }
        (told, toldReason) = (tenth, reason)
        return Self.text(view)
    }

    static func bar(_ view: JSONObject) -> String {
        let done = (view["percent"]?.integer ?? 0) * width / 100
        return "[\(String(repeating: "#", count: done))\(String(repeating: ".", count: width - done))] \(text(view))"
    }

    private static func text(_ view: JSONObject) -> String {
        let time = view["time"]?.string.map { ", at \($0.prefix(16))" } ?? ""
        let reason = view["isOver"]?.bool == false ? view["reason"]?.string.map { ". \($0)" } ?? "" : ""
        return "\(view["percent"]?.integer ?? 0) %, \(events(view["events"]))\(time)\(reason)"
    }

    private static func events(_ count: JSONValue?) -> String {
        let count = count?.integer ?? 0
        return "\(count) \(count == 1 ? "event" : "events")"
    }

    /// What is left to say at the end.
    static func result(_ view: JSONObject) -> [String] {
        var lines = ["\(view["state"]?.string ?? "unknown"): \(events(view["events"]))"]
        if let reason = view["reason"]?.string { lines.append(reason) }
        if let damaged = view["damaged"]?.integer, damaged > 0 {
            let places = damaged == 1 ? "place. The node's log names it." : "places. The node's log names them."
            lines.append("The archive is corrupt in \(damaged) \(places)")
        }
        guard let matches = view["matches"]?.array else { return lines }
        if matches.isEmpty { return lines + ["No rule would get them."] }
        let rows = matches.compactMap(\.object).map { match in
            let target = match["target"]?.string ?? ""
            let name = target.isEmpty ? "rule \(match["rule"]?.string ?? "")" : "  \(target)"
            return [name, "\(match["events"]?.integer ?? 0)"]
        }
        return lines + TextTable.lines(rows)
    }
}
