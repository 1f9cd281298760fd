import EventModel
import SansIO

/// Reports successful calls that set an ``IgnoredField``, once an hour for each account, operation and field.
package final class IgnoredFieldWarnings {
    package struct Warning: Hashable {
        package let account: AccountID
        /// The service and the operation, such as `events:CreateEventBus`.
        package let operation: String
        package let field: String
        package let consequence: String
    }

    package var report: (Warning) -> Void = { _ in }
    package var isStoreEncrypted: () -> Bool = { false }
    private var lastReported: [Warning: Timestamp] = [:]

    private static let interval: Duration = .seconds(3_600)
    /// When this many warnings are remembered, all are forgotten, and may be repeated early.
    private static let capacity: Int = 10_000

    /// Wraps the operations that have ignored fields.
    func watch(_ model: inout ServiceModel) {
        for (name, operation) in model.operations {
            let fields = operation.ignoredFields
            guard !fields.isEmpty else { continue }
            model.operations[name]?.run = watching(operation.run, named: "\(model.name):\(name)", for: fields)
        }
    }

    private func watching(_ run: @escaping APIOperation, named name: String, for fields: [IgnoredField]) -> APIOperation
    {
        { [self] call, respond in
            let warnings = fields.filter { $0.isSet(in: call.input) && !($0.needsEncryption && isStoreEncrypted()) }.map
            {
                Warning(account: call.caller.account, operation: name, field: $0.path, consequence: $0.consequence)
            }
            guard !warnings.isEmpty else { return run(call, respond) }
            run(call) { [self, now = call.now] result in
                if case .success = result {
                    for warning in warnings { reportIfDue(warning, at: now) }
                }
                respond(result)
            }
        }
    }

    private func reportIfDue(_ warning: Warning, at now: Timestamp) {
        if let last = lastReported[warning], last <= now, now < last + Self.interval { return }
        if lastReported.count >= Self.capacity { lastReported = [:] }
        lastReported[warning] = now
        report(warning)
    }
}
