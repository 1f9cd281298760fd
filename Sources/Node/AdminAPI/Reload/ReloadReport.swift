import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// What a reload has done.
package struct ReloadReport: Equatable, Sendable {
    /// Begins the refusal of changes that the cell has not stored.
    package static let notShared: String = "the other members of the cell do not get this version"

    package var time: Timestamp
    /// What has changed, one line each.
    package var applied: [String] = []
    package var refused: [ReloadRefusal] = []
    /// The keys of the configuration file that have changed since the start and that only a restart applies.
    package var needsRestart: [String] = []
    /// What is no error, but needs attention, such as a file that differs from the cell.
    package var notes: [String] = []
    /// What the node becomes after this report; nil if it remains what it is.
    package var change: CellChange?
    /// The consequences of an overwrite that is held back until it is confirmed.
    package var unconfirmed: String?

    package init(
        time: Timestamp,
        applied: [String] = [],
        refused: [ReloadRefusal] = [],
        needsRestart: [String] = [],
        notes: [String] = [],
        change: CellChange? = nil
    ) {
        (self.time, self.applied, self.refused) = (time, applied, refused)
        (self.needsRestart, self.notes, self.change) = (needsRestart, notes, change)
    }

    package static func note(overridden setting: String, in file: String) -> String {
        "\(setting) in \(file) is not in force, because a command or a restore has set another value"
    }

    /// The answer of the admin address.
    package var view: ReloadView {
        ReloadView(
            time: CivilTime(time).iso8601,
            applied: applied,
            refused: refused.map { .init(file: $0.file, line: $0.line, entry: $0.entry, reason: $0.reason) },
            needsRestart: needsRestart,
            lines: lines,
            notes: notes
        )
    }

    /// The report for people.
    var lines: [String] {
        let lines =
            applied.map { "applied: \($0)" } + refused.map { "refused: \($0)" }
            + needsRestart.map { "needs a restart: \($0)" }
        return (lines.isEmpty ? ["nothing has changed"] : lines) + notes.map { "note: \($0)" }
    }

    /// A standby's report together with the leader's.
    package func adding(leader response: HTTPResponse?) -> ReloadReport {
        guard let response, let other = try? ReloadView(response: response) else { return self }
        var report = self
        let own = Set(applied)
        report.applied = other.applied.filter { !own.contains($0) } + applied
        report.notes += other.needsRestart.filter { !needsRestart.contains($0) }.map {
            "it is the leader that needs a restart for \($0)"
        }
        report.needsRestart = Set(needsRestart + other.needsRestart).sorted()
        report.refused += other.refused.map {
            ReloadRefusal(file: $0.file, line: $0.line, entry: $0.entry, reason: $0.reason + " (on the leader)")
        }
        return report
    }
}
