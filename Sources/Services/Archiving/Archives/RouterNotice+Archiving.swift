import Router

extension RouterNotice {
    /// The disk is nearly full, so archives keep no new events.
    static func archivesStopped(freeBytes: UInt64) -> RouterNotice {
        let message = "the disk is nearly full: archives keep no new events"
        let fields = ["freeMegabytes": "\(freeBytes >> 20)"]
        return .service(ServiceNotice(kind: "archivesStopped", .error, message, fields: fields))
    }

    /// The disk has room for archives again.
    static var archivesResumed: RouterNotice {
        let message = "archives keep new events again"
        return .service(ServiceNotice(kind: "archivesResumed", .notice, message))
    }

    /// An archive is damaged; the text names the minute whose events are lost.
    static func archiveDamaged(archive: String, damage: String) -> RouterNotice {
        let message = "an archive is corrupt"
        let fields = ["archive": archive, "damage": damage]
        return .service(ServiceNotice(kind: "archiveDamaged", .error, message, fields: fields))
    }

    /// A replay could not continue.
    static func replayFailed(replay: String, reason: String) -> RouterNotice {
        let message = "a replay failed"
        let fields = ["replay": replay, "reason": reason]
        return .service(ServiceNotice(kind: "replayFailed", .warning, message, fields: fields))
    }
}
