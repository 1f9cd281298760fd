import StorePorts

/// Where the changes of a store become durable before the store's own files contain them: the log of a cell.
///
/// Called on the threads of the store. A store with such a log synchronises no files of its own for its callers.
public protocol ChangeLog: AnyObject, Sendable {
    /// Blocks until the changes are on the disks of most members. The store then writes them to its own files, and calls
    /// ``wrote(upTo:)``.
    ///
    /// - Parameters:
    ///   - changes: one or more entries in the format of ``StoreChange``.
    ///   - earliest: the first entry to which these changes refer; nil if they refer to none.
    /// - Returns: the index of the last entry.
    /// - Throws: `full` when nothing was taken and it may be tried again. `conflict` when nothing was taken because the changes refer to
    ///   entries that are too old. Any other error ends the store: whether the changes count is not known, and this node must not serve
    ///   any longer.
    func commit(_ changes: [[UInt8]], referringTo earliest: UInt64?) throws(StoreError) -> UInt64

    /// Notes that the store's files contain the changes of a call of ``commit(_:)``, given its index.
    func wrote(upTo index: UInt64)

    /// Everything up to this entry is in the store's files, though perhaps not on disk.
    var appliedIndex: UInt64 { get }

    /// The last entry that a change of this store has.
    var latestIndex: UInt64 { get }

    /// The latest mark before which everything is in the store's files; nil if there is none yet.
    var latestMark: PlacedMark? { get }

    /// The format of changes that the log uses. All members read it. A kind of change that came with a later format must not be
    /// committed yet.
    var format: UInt8 { get }

    /// Whether too few members have room on their disks. The store then refuses what it refuses when its own disk is full.
    var isFull: Bool { get }

    /// The bytes that the disks of most members still take.
    var roomBytes: UInt64 { get }

    /// Blocks while it reads the committed entries after one: at least one if there is any, and no more than `bytes` otherwise.
    ///
    /// - Returns: nil if the log does not have the next entry any more, or ends before `index`.
    /// - Throws: `failed` when the log cannot be read.
    func committed(after index: UInt64, bytes: Int) throws(StoreError) -> ChangeRun?
}

extension ChangeLog {
    /// A log that keeps no entries has none to read.
    public func committed(after index: UInt64, bytes: Int) throws(StoreError) -> ChangeRun? { nil }

    /// Commits changes that refer to no earlier ones.
    public func commit(_ changes: [[UInt8]]) throws(StoreError) -> UInt64 { try commit(changes, referringTo: nil) }
}
