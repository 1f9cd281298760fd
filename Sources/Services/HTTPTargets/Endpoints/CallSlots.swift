/// Limits the calls in flight to one API destination. The targets that wait for a slot are served round-robin.
///
/// The queues are bounded, because no target begins more attempts than the limit.
final class CallSlots {
    /// The current limit; nil once there is none.
    private let limit: () -> Int?
    private var used: Int = 0
    private var waiting: [ObjectIdentifier: [() -> Void]] = [:]
    /// The keys of `waiting`, the next one first.
    private var turns: [ObjectIdentifier] = []
    /// A call can end while it is started, which must not recurse.
    private var isStarting: Bool = false

    init(limit: @escaping () -> Int?) { self.limit = limit }

    /// Starts a call now, or when it gets a slot. The call must ``release()`` the slot exactly once.
    func start(for target: ObjectIdentifier, _ call: @escaping () -> Void) {
        if waiting[target] == nil { turns.append(target) }
        waiting[target, default: []].append(call)
        startWaiting()
    }

    func release() {
        precondition(used > 0, "only a slot in use is released")
        used -= 1
        startWaiting()
    }

    private func startWaiting() {
        guard !isStarting else { return }
        isStarting = true
        defer { isStarting = false }
        while !turns.isEmpty, used < limit() ?? .max {
            let target: ObjectIdentifier = turns.removeFirst()
            guard let call: () -> Void = waiting[target]?.removeFirst() else {
                preconditionFailure("a target with a turn has a waiting call")
            }
            if waiting[target]?.isEmpty == true { waiting[target] = nil } else { turns.append(target) }
            used += 1
            call()
        }
    }
}
