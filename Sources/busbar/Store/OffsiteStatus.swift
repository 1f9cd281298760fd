import AdminAPI
import EventModel
import NodeSupport

/// `busbar backup --status`.
enum OffsiteStatus {
    static func show(_ view: OffsiteView, asJSON: Bool) throws {
        for line in asJSON ? [JSONValue.object(view.json).text] : lines(view) { print(line) }
        guard view.state != .current else { return }
        throw BackupCommand.Failure(description: "The offsite backup is \(view.state.rawValue).")
    }

    private static func lines(_ view: OffsiteView) -> [String] {
        var lines = ["Offsite backup to \(view.url): \(view.state.rawValue)"]
        if let point = view.recoveryPoint {
            lines.append("Recovery point: \(point)")
            lines.append("At risk now: the changes of the last \((view.lagMilliseconds + 999) / 1_000) s")
        } else {
            lines.append("Recovery point: none is known, so everything may be at risk")
        }
        if let checkpoint = view.checkpoint { lines.append("Last checkpoint: \(checkpoint)") }
        if let upload = view.upload {
            lines.append(
                "Uploading a checkpoint: \(upload.doneBytes / 1_000_000) of \(upload.totalBytes / 1_000_000) MB before compression"
            )
        }
        if let gap = view.lastGap { lines.append("Gaps: \(view.gaps), the last \(gap.span)") }
        return lines + view.problems.map { "Problem: \($0)" } + (view.warnings ?? []).map { "Warning: \($0)" }
    }
}
