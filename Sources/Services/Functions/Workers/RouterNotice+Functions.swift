import Router

extension RouterNotice {
    /// Reported once until a worker connects.
    static func noWorker(function: String) -> RouterNotice {
        let message = "events wait for a function that no worker runs"
        let fields = ["function": function]
        return .service(ServiceNotice(kind: "noWorker", .warning, message, fields: fields))
    }

    /// Calls of a function's URL are paused. Reported once until a call succeeds.
    static func functionPaused(function: String, reason: String) -> RouterNotice {
        let message = "events wait for a function whose URL fails"
        let fields = ["function": function, "reason": reason]
        return .service(ServiceNotice(kind: "functionPaused", .warning, message, fields: fields))
    }
}
