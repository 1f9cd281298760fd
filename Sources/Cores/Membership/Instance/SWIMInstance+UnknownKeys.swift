import EventModel
import SansIO

/// Datagrams under keys that this node does not have. They come from a node that missed a rotation of the keys, or from
/// someone who has no key at all.
extension SWIMInstance {
    /// The places from which such datagrams come now, with the member that announces the address, if there is one.
    public var unknownKeys: [(source: UnknownKeySource, member: NodeIdentity?)] {
        strangeKeys.current(now: clock.now).map { ($0, member(at: $0.endpoint)) }
    }

    mutating func receivedUnderUnknownKey(_ datagram: [UInt8], from source: NodeEndpoint) {
        guard let key = crypto.unknownKey(of: datagram), strangeKeys.note(key, from: source, now: clock.now),
            strangeKeys.alarms.take(capacity: 4, perMinute: 1, now: clock.now)
        else { return }
        emit(.alarm(.unknownKey(key, at: source, of: member(at: source))))
    }

    private func member(at endpoint: NodeEndpoint) -> NodeIdentity? {
        records.dropFirst().first { $0.claim.description.gossip == endpoint && slots[$0.key] != nil }?.identity
    }
}
