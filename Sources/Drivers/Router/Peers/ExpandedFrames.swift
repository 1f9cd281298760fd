import Membership

/// The memory of shared frames, from before they are expanded until their responses. The limits on requests see only their size on the
/// wire.
struct ExpandedFrames {
    /// All senders together get so many times the share of one.
    private static let shares: Int = 4

    private let bytesOfSender: Int
    private var reserved: [CellIdentity: Int] = [:]
    private(set) var bytes: Int = 0

    init(bytesOfSender: Int) { self.bytesOfSender = bytesOfSender }

    /// Returns false if the sender must try later. An idle receiver takes a frame of any size.
    mutating func reserve(_ count: Int, for sender: CellIdentity) -> Bool {
        let own: Int = reserved[sender] ?? 0
        let left: Int = Self.shares * bytesOfSender - (bytes - own)
        // Half of what the others leave, so that the next sender still finds room.
        guard bytes == 0 || own + count <= min(bytesOfSender, left / 2) else { return false }
        reserved[sender] = own + count
        bytes += count
        return true
    }

    mutating func release(_ count: Int, of sender: CellIdentity) {
        let own: Int = (reserved[sender] ?? 0) - count
        precondition(own >= 0, "only reserved memory is released")
        reserved[sender] = own == 0 ? nil : own
        bytes -= count
    }
}
