import EventModel
import NodeSettings
import SansIO

/// What a reload has done.
package struct ReloadReport: Equatable, Sendable {

    var time: Timestamp
    /// What has changed, one line each.
    var applied: [String] = []
    var refused: [ReloadRefusal] = []
    /// The keys of the configuration file that have changed since the start and that only a restart applies.
    var needsRestart: [String] = []
    /// What the node becomes after this report; nil if it remains what it is.
    var change: CellChange?

    /// The answer of the admin address.
    var json: JSONObject {
        [
            "time": .string(CivilTime(time).iso8601), "applied": .array(applied.map(JSONValue.string)),
            "refused": .array(
                refused.map { refusal in
                    .object([
                        "file": .string(refusal.file), "line": refusal.line.map { .integer($0) } ?? .null,
                        "entry": refusal.entry.map(JSONValue.string) ?? .null, "reason": .string(refusal.reason),
                    ])
                }
            ),
            "needsRestart": .array(needsRestart.map(JSONValue.string)), "lines": .array(lines.map(JSONValue.string)),
        ]
    }

    /// The report for people.
    var lines: [String] {
        let lines =
            applied.map { "applied: \($0)" } + refused.map { "refused: \($0)" }
            + needsRestart.map { "needs a restart: \($0)" }
        return lines.isEmpty ? ["nothing has changed"] : lines
    }
}
