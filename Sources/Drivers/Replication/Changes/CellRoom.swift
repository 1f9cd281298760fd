import Consensus

/// Looks whether the disk of a member has room. Belongs to the event loop of the cell.
///
/// The active member refuses new data as soon as too few disks have room, because the cell would stop soon. If only its own disk is
/// full, another member takes over.
package struct CellRoom {
    private let minimum: UInt64
    private let freeBytes: () -> UInt64?

    /// - Parameters:
    ///   - minimum: the bytes that must be free.
    ///   - freeBytes: those that are; nil if that is not known.
    init(minimum: UInt64, freeBytes: @escaping () -> UInt64?) {
        (self.minimum, self.freeBytes) = (minimum, freeBytes)
    }

    /// The free bytes below which a member's disk is full. That is a little earlier than the store refuses new data, so that another
    /// member can take over before.
    package static func limit(for minimum: UInt64) -> UInt64 { minimum + minimum / 8 }

    /// Looks at the disk. Called about once in a second.
    func look(_ replica: Replica, _ queue: (any CommitQueuePort)?) {
        // It takes more space to end this, because a disk at the limit must not be full and not full in turn.
        let needed: UInt64 = replica.isFull ? minimum + minimum / 4 : Self.limit(for: minimum)
        let free = freeBytes() ?? .max
        replica.isFull = free < needed
        replica.roomBytes = Int(clamping: free - min(free, needed))
        queue?.isFull = replica.isCellFull
        queue?.roomBytes = UInt64(clamping: replica.cellRoomBytes)
    }
}
