import Router

extension RouterNotice {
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
