import Logging
import NodeSettings

/// Writes the report of a reload to the log.
package enum ReloadLog {
    /// The most lines of one kind; the last one tells how many are left out. `busbar config reload` prints all.
    static let maximumLines = 100

    /// Writes the lines of a report without its summary.
    package static func writeChanges(_ report: ReloadReport, to log: Logger) {
        each(report.applied) { what, more in
            log.notice("a reload has changed something", metadata: ["what": "\(what)"].merging(more) { $1 })
        }
        each(report.refused) { refusal, more in
            var metadata: Logger.Metadata = ["file": "\(refusal.file)", "reason": "\(refusal.reason)"]
            if let line = refusal.line { metadata["line"] = "\(line)" }
            if let entry = refusal.entry { metadata["entry"] = "\(entry)" }
            log.error("a reload has refused something", metadata: metadata.merging(more) { $1 })
        }
        each(report.needsRestart) { key, more in
            log.warning("a changed key needs a restart", metadata: ["key": "\(key)"].merging(more) { $1 })
        }
        each(report.notes) { note, more in
            log.warning("the files of this member need attention", metadata: ["what": "\(note)"].merging(more) { $1 })
        }
    }

    package static func write(_ report: ReloadReport, to log: Logger) {
        writeChanges(report, to: log)
        log.notice(
            "the files of the node are read again",
            metadata: [
                "applied": "\(report.applied.count)", "refused": "\(report.refused.count)",
                "needsRestart": "\(report.needsRestart.count)",
            ]
        )
    }

    private static func each<Item>(_ items: [Item], _ write: (Item, Logger.Metadata) -> Void) {
        for (index, item) in items.prefix(maximumLines).enumerated() {
            let rest = index == maximumLines - 1 ? items.count - maximumLines : 0
            write(item, rest > 0 ? ["leftOut": "\(rest)"] : [:])
        }
    }
}
