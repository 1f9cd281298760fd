import NodeSupport

extension MetricsPage {
    /// Zeros without an audit log.
    mutating func add(_ audit: AuditFile.Counters) {
        single("busbar_audit_records_total", audit.written)
        single("busbar_audit_lost_total", audit.lost)
    }
}
