import ArgumentParser
import EventModel
import SansIO
import StackCalls

/// What one `create` names. If the subscription exists, everything else stays as it is.
struct SubscriptionChoices {
    /// An option with a counterpart that removes its value.
    enum Choice<Value> {
        case keep, remove
        case set(Value)

        init(_ value: Value?, isRemoved: Bool) { self = value.map(Self.set) ?? (isRemoved ? .remove : .keep) }

        var isNamed: Bool { if case .keep = self { false } else { true } }

        func value(replacing present: Value?) -> Value? {
            switch self {
            case .keep: present
            case .remove: nil
            case .set(let value): value
            }
        }
    }

    static let oneReceiver: String = "Give exactly one of --queue, --webhook and --function."

    let pattern: Choice<String>
    /// Nil keeps the present one. The connection of a webhook is in ``connection``.
    let receiver: SubscriptionReceiver?
    let connection: Choice<String>
    let letters: Choice<SubscriptionQueue>

    /// `target` is the ARN to which the subscription delivers now, and `letters` the dead-letter queue that it will have.
    /// `fallback` replaces the target unless the command names a receiver.
    func receiver(
        replacing target: String?,
        with fallback: SubscriptionReceiver? = nil,
        besides letters: SubscriptionQueue?,
        of parts: some SubscriptionResources,
        _ local: LocalResources
    ) throws -> SubscriptionReceiver {
        let chosen: SubscriptionReceiver = try receiver ?? fallback ?? Self.receiver(at: target, of: parts, local)
        if case .queue(let queue) = chosen, queue.name == letters?.name {
            throw ValidationError("The queue \(queue.name) and --dead-letter-queue must be different queues.")
        }
        if case .set(let queue) = self.letters { try queue.refuseIfPull(for: "dead letters") }
        guard case .webhook(let url, _) = chosen else { return chosen }
        // The ARN ends with connection/NAME/ID.
        let used: String? = local.destination?["ConnectionArn"]?.string?.split(separator: "/").dropLast().last
            .map(String.init)
        return .webhook(url: url, connection: connection.value(replacing: used == parts.localName ? nil : used))
    }

    private static func receiver(at target: String?, of parts: some SubscriptionResources, _ local: LocalResources)
        throws -> SubscriptionReceiver
    {
        guard let target else { throw ValidationError(oneReceiver) }
        if let queue = SubscriptionQueue(arn: target, calls: parts.home) { return .queue(queue) }
        let functions: String = parts.home.arn("lambda", "function:")
        if target.hasBytePrefix(functions) { return .function(String(target.trimmingPrefix(functions))) }
        guard local.destination?["ApiDestinationArn"] == .string(target),
            let url = local.destination?["InvocationEndpoint"]?.string
        else { throw ValidationError("This command cannot keep the receiver \(target). \(oneReceiver)") }
        return .webhook(url: url, connection: nil)
    }
}
