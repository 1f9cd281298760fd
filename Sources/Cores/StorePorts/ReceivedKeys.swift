/// The messages of an ordered group that were received and are not deleted yet.
///
/// A message that becomes visible again may be received while later ones are still in flight (spec: control §13.3). One that was
/// never received may not, even if it arrives late with a lower key.
///
/// The lists may be incomplete. The group then stays locked until nothing is in flight, which keeps its order too.
package struct ReceivedKeys: Equatable, Sendable {
    package private(set) var inFlight: [MessageKey] = []
    /// The messages that are visible again.
    package private(set) var returned: [MessageKey] = []

    /// Further keys are left out. A receive takes at most ten messages.
    private static let capacity: Int = 64

    package init() {}

    package var count: Int { inFlight.count + returned.count }

    package mutating func insert(_ key: MessageKey, isInFlight: Bool) {
        guard count < Self.capacity else { return }
        if isInFlight { inFlight.append(key) } else { returned.append(key) }
    }

    package mutating func remove(_ key: MessageKey) {
        inFlight.removeAll { $0 == key }
        returned.removeAll { $0 == key }
    }

    /// The returned messages that precede all of the group's `total` messages in flight, in order. Empty if none is in flight.
    package func ahead(ofInFlight total: Int) -> [MessageKey] {
        guard !returned.isEmpty, inFlight.count == total, let first = inFlight.min() else { return [] }
        return returned.filter { $0 < first }.sorted()
    }
}
