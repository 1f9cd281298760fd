import AWSWire
import EventModel
import NodeSettings

extension OperatorChanges {
    /// Records what a reload has changed.
    package func record(_ report: ReloadReport) {
        guard !report.applied.isEmpty || !report.refused.isEmpty else { return }
        var record = AuditRecord(time: report.time, source: AuditRecord.nodeSource, name: "Reload")
        let list = { (lines: [String]) -> JSONValue in
            let rest = lines.count - Self.maximumLines
            let more = rest > 0 ? ["... \(rest) more"] : []
            return .array((lines.prefix(Self.maximumLines) + more).map(JSONValue.string))
        }
        record.response = [
            "applied": list(report.applied), "refused": list(report.refused.map(\.description)),
        ]
        trail.keep(record)
    }
}
