import AWSWire
import AdminAPI
import EventsAPI
import Logging
import NIOCore
import NodeSettings
import NodeSupport
import Router
import SansIO

/// The audit log of a node with its file.
package struct NodeAudit {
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
        trail.announce(through: router)
        front.trail = trail
        admin.audit = file
        admin.changes = changes
    }

    /// Records what operators do.
    package var changes: OperatorChanges { OperatorChanges(trail: trail, clock: trail.clock) }

    /// Writes what is left.
    func close(completion: @escaping () -> Void) {
        trail.closeGates()
        file.close(completion: completion)
    }
}
