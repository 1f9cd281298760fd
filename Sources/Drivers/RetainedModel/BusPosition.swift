import SansIO

/// A place between two events of a retained bus.
package struct BusPosition: Hashable, Sendable {
    /// The history that the sequence belongs to. Each restore of the bus begins a higher one, because it may use sequences again.
    package var epoch: UInt64
    /// The sequence of the next event to read. The first event of a bus has 1.
    package var next: UInt64

    package init(epoch: UInt64, next: UInt64) {
        self.epoch = epoch
        self.next = next
    }
}

/// Where a subscriber starts, or is rewound to.
package enum StartingPoint: Hashable, Sendable {
    /// Behind the newest event.
    case latest
    /// At the oldest event that is retained.
    case horizon
    /// At the first event that the bus took at this wall time or later.
    case time(Timestamp)
}
