/// Versions of the peer protocol.
///
/// The first four bytes of every frame are the same in all versions: two that identify the kind of frame, one with the
/// version of the frame, and one that depends on the kind. A receiver that does not support the version answers with
/// ``VerdictFrame/Status/unsupportedVersion`` in version 1, which every release reads, and lists the versions that it
/// supports. The sender then uses the highest version that both support. Fields may be added within a version: a reader
/// skips unknown fields whose tag is 128 or above, and refuses other unknown fields, because they change the meaning of
/// the entry.
public struct PeerProtocolVersions: Hashable, Sendable {
    /// The oldest supported version, from 1.
    public var oldest: UInt8
    /// The newest supported version.
    public var newest: UInt8

    /// The versions that this release supports.
    public static let spoken = PeerProtocolVersions(oldest: 1, newest: 1)

    /// Creates a range; `newest` is at least `oldest`.
    public init(oldest: UInt8, newest: UInt8) {
        precondition(oldest >= 1 && newest >= oldest, "a range of versions is in order")
        self.oldest = oldest
        self.newest = newest
    }

    /// The highest version that both sides support; nil if there is none.
    public func best(with other: PeerProtocolVersions) -> UInt8? {
        let best = min(newest, other.newest)
        return best >= max(oldest, other.oldest) ? best : nil
    }

    /// Whether a version is supported.
    public func contains(_ version: UInt8) -> Bool {
        (oldest...newest).contains(version)
    }
}

/// The paths of the protocol on a peer listener.
public enum PeerPath {
    /// Accepts a ``ForwardFrame`` by POST and answers with a ``VerdictFrame``.
    public static let events = "/peer/v1/events"
    /// Accepts a ``ForwardFrame`` with at most ``maximumQuestions`` events by POST. The events are not accepted; the
    /// ``VerdictFrame`` in the answer tells what would happen to them.
    public static let explain = "/peer/v1/explain"
    /// The maximum number of events in one such request.
    public static let maximumQuestions = 16
    /// Accepts a ``MoveFrame`` by POST and answers with a ``MoveAnswer``.
    public static let move = "/peer/v1/move"
    /// Opens a channel with ``ChannelMessage``s, over which the other side can send events too.
    public static let uplink = "/peer/v1/uplink"
}
