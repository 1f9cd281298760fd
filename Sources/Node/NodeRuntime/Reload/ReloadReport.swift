import EventModel
import SansIO

/// What a reload has done.
struct ReloadReport: Equatable, Sendable {
    /// Something that was not applied, because it has a mistake.
    struct Refusal: Equatable, Sendable, CustomStringConvertible {
        var file: String
        var line: Int?
        /// The account, user, role or access key; nil when it is about something else.
        var entry: String?
        var reason: String

        var description: String {
            let place = line.map { "\(file) line \($0)" } ?? file
            return "\(place): \(entry.map { "\($0): " } ?? "")\(reason)"
        }
    }

    var time: Timestamp
    /// What has changed, one line each.
    var applied: [String] = []
    var refused: [Refusal] = []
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
