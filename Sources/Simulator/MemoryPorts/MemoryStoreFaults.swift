/// The faults of a memory store, which a test can change at any time.
public struct MemoryStoreFaults: Sendable, Equatable {
    /// Appends, durable sends and configuration writes fail with `full`, unless they may use the reserve.
    public var isFull = false
    /// What the statistics give as free space; nil for unknown.
    public var freeBytes: UInt64?
    /// All operations except lazy notes fail with `failed` and do nothing.
    public var isFailing = false
    /// These operations fail with `corrupt` instead, as while a store opens damaged files again.
    public var isDamaged = false
    /// Reading these configuration entries by key fails with `corrupt`.
    public var corruptKeys: Set<String> = []
    /// No sequences can be reserved: operations that need new ones fail with `failed`.
    public var isUnreserved = false
    /// The most bytes of events in one append; larger appends fail with `tooLarge`.
    public var largestAppend = Int.max
    /// Nothing reaches the disk: durable operations wait until the stall ends.
    public var isStalled = false
    /// Configuration writes of keys that begin with this wait until it is nil, while others go on.
    public var stalledConfiguration: String?
    /// Writes to archives fail with `failed`, although they take effect.
    public var isArchiveUncertain: Bool = false
    /// What each page of an archive tells of damaged places.
    public var archiveDamage: [String] = []
    /// The newest log format that all members of the cell read. A change that needs a later one is refused.
    public var commonFormat: UInt8 = .max

    /// Creates faults that are all off.
    public init() {}
}

/// Kinds of operation. Completions keep the order of the calls.
enum MemoryStoreKind: Sendable {
    /// The effect is on disk before the operation completes.
    case durable
    /// A crash may undo the effect after the operation completed.
    case lazy
}
