import AWSAPI
import Logging
import NIOCore
import Router
import SansIO

extension NodeConfiguration {
    /// The audit log.
    struct Audit: Equatable, Sendable {
        var isEnabled = true
        /// Nil for one in the data directory.
        var file: String?
        var maximumBytes = 16 << 20
        /// The number of files, the present one included.
        var files = 8
        /// Whether the records are also events on the default buses of the accounts.
        var hasEvents = false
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

/// The audit log of a node with its file.
struct NodeAudit {
    let file: AuditFile
    let trail: AuditTrail

    /// Nil if the configuration wants none.
    init?(_ configuration: NodeConfiguration, eventLoop: any EventLoop, clock: any ClockPort, log: Logger) {
        let audit = configuration.audit
        guard audit.isEnabled else { return nil }
        let path = audit.file ?? "\(configuration.dataDirectory)/audit/audit.jsonl"
        let rotating = RotatingFile(path, maximumBytes: audit.maximumBytes, count: audit.files)
        file = AuditFile(rotating, eventLoop: eventLoop, clock: clock, log: log)
        trail = AuditTrail(log: file, clock: clock, seed: .random(in: .min ... .max))
    }

    /// Records what comes to the listeners; with a router, also as events.
    func join(_ front: APIFront, _ admin: AdminEndpoints, _ router: EventRouter?) {
        trail.router = router
        front.trail = trail
        admin.audit = file
        admin.changes = changes
    }

    /// Records what operators do.
    var changes: OperatorChanges { OperatorChanges(trail: trail, clock: trail.clock) }

    /// Writes what is left.
    func close(completion: @escaping () -> Void) {
        trail.closeGates()
        file.close(completion: completion)
    }
}
