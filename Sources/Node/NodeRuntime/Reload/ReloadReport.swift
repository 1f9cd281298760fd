import EventModel
import NodeSettings
import SansIO

/// What a reload has done.
package struct ReloadReport: Equatable, Sendable {
    /// Begins the refusal of changes that the cell has not stored.
    package static let notShared: String = "the other members of the cell do not get this version"

    var time: Timestamp
    /// What has changed, one line each.
    var applied: [String] = []
    var refused: [ReloadRefusal] = []
    /// The keys of the configuration file that have changed since the start and that only a restart applies.
    var needsRestart: [String] = []
    /// What is no error, but needs attention, such as a file that differs from the cell.
    var notes: [String] = []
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
            "notes": .array(notes.map(JSONValue.string)),
        ]
    }

    /// The report for people.
    var lines: [String] {
        let lines =
            applied.map { "applied: \($0)" } + refused.map { "refused: \($0)" }
            + needsRestart.map { "needs a restart: \($0)" }
        return (lines.isEmpty ? ["nothing has changed"] : lines) + notes.map { "note: \($0)" }
    }

    /// A standby's report together with the ``json`` of the leader's.
    func adding(leader body: [UInt8]?) -> ReloadReport {
        guard let other = body.flatMap({ try? JSONValue(parsing: $0) })?.object else { return self }
        let texts = { (field: String) in (other[field]?.array ?? []).compactMap(\.string) }
        var report = self
        let own = Set(applied)
        report.applied = texts("applied").filter { !own.contains($0) } + applied
        report.notes += texts("needsRestart").filter { !needsRestart.contains($0) }.map {
            "it is the leader that needs a restart for \($0)"
        }
        report.needsRestart = Set(needsRestart + texts("needsRestart")).sorted()
        for fields in (other["refused"]?.array ?? []).compactMap(\.object) {
            var refusal = ReloadRefusal(
                file: fields["file"]?.string ?? "",
                line: fields["line"]?.integer,
                entry: fields["entry"]?.string,
                reason: fields["reason"]?.string ?? ""
            )
            refusal.reason += " (on the leader)"
            report.refused.append(refusal)
        }
        return report
    }
}
