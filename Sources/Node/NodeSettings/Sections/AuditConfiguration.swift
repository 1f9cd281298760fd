extension NodeConfiguration {
    /// The audit log.
    package struct Audit: Equatable, Sendable {
        package var isEnabled = true
        /// Nil for one in the data directory.
        package var file: String?
        package var maximumBytes = 16 << 20
        /// The number of files, the present one included.
        package var files = 8
        /// Whether the records are also events on the default buses of the accounts.
        package var hasEvents = false
    }
}

/// Reads the section `audit`.
enum AuditReader {
    static func read(_ reader: ConfigurationReader?) -> NodeConfiguration.Audit {
        var audit = NodeConfiguration.Audit()
        guard let reader else { return audit }
        audit.isEnabled = reader.bool("enabled") ?? audit.isEnabled
        audit.file = reader.string("file")
        if let file = audit.file, !file.hasPrefix("/") {
            reader.note("must be an absolute path, not '\(file)'", at: reader.value("file"), key: "file")
        }
        if let megabytes = reader.integer("megabytes", in: 1...10_240) { audit.maximumBytes = megabytes << 20 }
        audit.files = reader.integer("files", in: 1...1_000) ?? audit.files
        audit.hasEvents = reader.bool("events") ?? audit.hasEvents
        reader.finish()
        return audit
    }
}
