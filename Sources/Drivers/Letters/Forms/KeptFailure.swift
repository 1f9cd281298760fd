import EventModel

/// What the dead letter of a schedule keeps for `busbar dlq`, which selects the letters of rules and schedules alike. The letter's
/// attributes name an operation and the service's error code instead.
///
/// It is stored as JSON in place of a ``KeptDelivery``, whose reader skips it as an unknown version.
package struct KeptFailure {
    /// The ARN in the schedule's `Target`.
    let target: String
    /// The code that the dead letter of a rule would have.
    let code: String

    package init(target: String, code: String) {
        self.target = target
        self.code = code
    }

    package var encoded: [UInt8] { JSONValue.object(["target": .string(target), "code": .string(code)]).bytes }
}

extension KeptFailure {
    /// Reads ``encoded``; nil for anything else.
    init?(_ bytes: [UInt8]) {
        guard let fields = (try? JSONValue(parsing: bytes))?.object, let target = fields["target"]?.string,
            let code = fields["code"]?.string
        else { return nil }
        self.init(target: target, code: code)
    }
}
