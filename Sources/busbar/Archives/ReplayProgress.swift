import AdminAPI
import Glibc

/// Shows how far a replay is: as a bar that moves on terminals, and as a line for each tenth of the way elsewhere.
struct ReplayProgress {
    let isTerminal: Bool
    private var told: Int?
    private var toldReason: String?
    private static let width = 30

    init(isTerminal: Bool) { self.isTerminal = isTerminal }

    mutating func show(_ view: ReplayView) {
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
    mutating func next(_ view: ReplayView) -> String? {
        let tenth = view.percent / 10
        let reason = !view.isOver ? view.reason : nil
        guard tenth != told || (reason != nil && reason != toldReason) else { return nil }
        (told, toldReason) = (tenth, reason)
        return Self.text(view)
    }

    static func bar(_ view: ReplayView) -> String {
        let done = view.percent * width / 100
        return "[\(String(repeating: "#", count: done))\(String(repeating: ".", count: width - done))] \(text(view))"
    }

    private static func text(_ view: ReplayView) -> String {
        let time = view.time.map { ", at \($0.prefix(16))" } ?? ""
        let reason = !view.isOver ? view.reason.map { ". \($0)" } ?? "" : ""
        return "\(view.percent) %\(view.events.map { ", \(events($0))" } ?? "")\(time)\(reason)"
    }

    private static func events(_ count: Int) -> String { "\(count) \(count == 1 ? "event" : "events")" }

    /// What is left to say at the end.
    static func result(_ view: ReplayView) -> [String] {
        [view.state + (view.events.map { ": \(events($0))" } ?? "")] + details(view)
    }

    /// The result of the dry run before a replay.
    static func preview(_ view: ReplayView) -> [String] {
        let count: String = events(view.events ?? 0)
        let isWhole: Bool = view.state == "COMPLETED"
        return [
            isWhole ? "The replay would send \(count) to \(view.bus)." : "The count has ended early, after \(count)."
        ]
            + details(view)
    }

    private static func details(_ view: ReplayView) -> [String] {
        var lines: [String] = []
        if let reason = view.reason { lines.append(reason) }
        if let damaged = view.damaged, damaged > 0 {
            let places = damaged == 1 ? "place. The node's log names it." : "places. The node's log names them."
            lines.append("The archive is corrupt in \(damaged) \(places)")
        }
        guard let matches = view.matches else { return lines }
        if matches.isEmpty { return lines + ["No rule would get them."] }
        let rows = matches.map { [$0.target.isEmpty ? "rule \($0.rule)" : "  \($0.target)", "\($0.events)"] }
        return lines + TextTable.lines(rows)
    }
}
